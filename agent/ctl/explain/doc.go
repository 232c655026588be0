// SPDX-License-Identifier: Apache-2.0

// Package explain has the command explain, with files for pods, nodes, pools, VMs and Services. It never writes to
// the store (INV-12).
//
// Findings advise commands as "allod-agent VERB", like the texts of the libraries that they quote. The page
// replaces that name with the one that the user has typed, before it wraps the lines.
package explain
