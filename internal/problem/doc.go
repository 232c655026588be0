// SPDX-License-Identifier: Apache-2.0

// Package problem has the parts of an error or a finding that programs read: its cause, its subject, and the command
// that it advises.
package problem
