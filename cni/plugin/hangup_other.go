// SPDX-License-Identifier: Apache-2.0

//go:build !linux

package plugin

import (
	"errors"
	"os"
)

// The plugin runs only on Linux. On other systems kubectl-allod uses this package to read network configurations.

func openHangupPoller(*os.File) (*os.File, error) { return nil, errors.ErrUnsupported }

func hasEvent(uintptr) bool { return false }
