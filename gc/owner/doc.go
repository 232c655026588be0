// SPDX-License-Identifier: Apache-2.0

// Package owner is the table of the kinds of objects that can own an address. The collector, its facts, the
// audit and the commands read the table, so they agree on each kind (INV-13).
//
// To add a kind, write a file with its [Kind] and add a row to [Table]. If the allocation names the object
// in the field Keeper, package ownerlookup can already watch and read it.
//
// The package is pure: it does no I/O, reads no clock and does not know Kubernetes.
package owner
