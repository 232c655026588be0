// SPDX-License-Identifier: Apache-2.0

package config

import "errors"

// ErrReported means that a command has printed its error in a form of its own, such as that of the CNI
// specification. The program prints nothing more.
var ErrReported = errors.New("the error has been reported")

// UsageError is an error in the command line or in a setting.
type UsageError struct{ Err error }

func (e UsageError) Error() string { return e.Err.Error() }

// Unwrap returns the reason.
func (e UsageError) Unwrap() error { return e.Err }
