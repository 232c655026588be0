// SPDX-License-Identifier: Apache-2.0

// Package realguest migrates a Linux guest under QEMU between two nodes with real agents. The guest gets its address
// from KubeVirt's DHCP server. The test plays virt-controller and virt-handler.
package realguest
