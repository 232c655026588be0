// SPDX-License-Identifier: Apache-2.0

// Package installation has the flags and the output of the commands preflight and uninstall-cluster. Their work is done
// below agent/installation.
package installation
