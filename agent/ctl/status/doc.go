// SPDX-License-Identifier: Apache-2.0

// Package status has the command status, which prints the whole report of package diagnose.
package status
