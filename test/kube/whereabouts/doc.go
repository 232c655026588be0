// SPDX-License-Identifier: Apache-2.0

// Package whereabouts tests "allod-agent migrate whereabouts" from outside, with a real API server, the
// built binaries and the real plugin of whereabouts. The fixture plays the kubelet, Multus and the
// controllers of whereabouts. A proxy kills the command after its writes, and a ledger judges the addresses
// without code of the product.
//
// `make hammer-whereabouts` runs the full form, with 50 nodes of 30 pods. The plugin gives three pods of
// each node their addresses; the fixture writes its records for the others.
package whereabouts
