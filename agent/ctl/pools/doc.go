// SPDX-License-Identifier: Apache-2.0

// Package pools has the commands that change pools and reservations: apply, delete and split. import prepares a
// reservation for apply. It also has their rules: what they refuse, in which order they write, and what they warn of.
// [ClusterEditor] follows these on an API server, and [ApplyInTransaction] and [DeleteInTransaction] in the embedded store.
package pools
