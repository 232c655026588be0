// SPDX-License-Identifier: Apache-2.0

// Package tunnel decides how a node reaches the pods of other nodes, and how its pods reach other
// networks. It does no I/O: package kernel below it talks to Linux, and the node agent talks to the
// API server.
//
//	Cluster, Node ─ Plan ─► wanted State ─┐
//	                                      ├─ Diff ─► Changes ─► Kernel.Write
//	          Kernel.Read ─► present State ┘
//
// A [Reconciler] does the second half. docs/design/network.md has the reasons.
package tunnel
