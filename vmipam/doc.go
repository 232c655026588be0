// SPDX-License-Identifier: Apache-2.0

// Package vmipam lets a KubeVirt VM keep its addresses through restarts and live migrations.
//
// A VM runs in a pod, its launcher. An address of the VM has up to two launchers as owners: the
// active one runs the guest and gets the packets, the alternate one is the other end of a migration.
// Pure functions decide on these owners (choose_addresses.go, owners.go, kubevirt.go), and [Client] writes the
// result by compare-and-swap.
//
// The package does not call Kubernetes, see [LiveReader], and does not judge whether a VM is gone: the
// collector does. docs/design/owners.md#virtual-machines has the order of writes.
package vmipam
