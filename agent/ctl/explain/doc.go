// SPDX-License-Identifier: Apache-2.0

// Package explain has the command explain, with files for pods, nodes, pools, VMs and Services. It never writes to
// the store (INV-12).
//
// Package diagnose says what is wrong with a node, a pool or a Service. This package adds what the object has, and what
// a pod would get.
package explain
