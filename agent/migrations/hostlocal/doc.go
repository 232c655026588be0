// SPDX-License-Identifier: Apache-2.0

// Package hostlocal reads the network configuration and the files of the IPAM plugin host-local, and
// decides what each side of a move must record. It does no I/O and has no clock.
package hostlocal
