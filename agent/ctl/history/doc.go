// SPDX-License-Identifier: Apache-2.0

// Package history tells who had an IP address in the past. It combines the address's current record with the
// journals of the nodes, see package journal, and says what it could not find out.
package history
