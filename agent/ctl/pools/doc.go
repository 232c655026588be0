// SPDX-License-Identifier: Apache-2.0

// Package pools has the commands that change pools and reservations: apply, delete and split. import prepares a
// reservation for apply. Their rules are in package edit.
package pools
