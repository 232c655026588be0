// SPDX-License-Identifier: Apache-2.0

// Package hosts tests Allod beside the programs that real hosts run: systemd-networkd, NetworkManager and firewalld.
// Each gets the files and commands that the manual or Allod itself gives.
package hosts
