// SPDX-License-Identifier: Apache-2.0

// Package sticky tests sticky addresses and IPAMClaims on a lab of three nodes, under the real ptp,
// bridge and macvlan. The specs play the StatefulSet controller, the kubelet, Multus, KubeVirt and
// kubevirt/ipam-extensions. A fixture.Ledger judges the addresses.
//
// The package has no code but tests and must not be imported.
package sticky
