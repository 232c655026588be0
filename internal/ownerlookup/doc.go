// SPDX-License-Identifier: Apache-2.0

// Package ownerlookup tells the collector about the pods, nodes and VMs of a cluster. [Cache] answers from
// memory, which watches keep in step. [Live] asks the API server, right before a release.
//
// Both use the function podPresence to decide whether a pod is gone, and gc.VMOf for a VM. Package gc
// decides what is released.
package ownerlookup
