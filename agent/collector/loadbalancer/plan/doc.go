// SPDX-License-Identifier: Apache-2.0

// Package plan decides which addresses the Services of type LoadBalancer have. [Decide] is a pure
// function from Services, intents, blocks and pools to writes. An [Index] makes the same decisions for only
// the records that a change touches. The package does no I/O and reads no clock.
// docs/design/owners.md#loadbalancer-services has the rules and their reasons.
//
// An owner is a Service, or a sharing group of Services. A Service shows an address if its status lists
// the address.
package plan
