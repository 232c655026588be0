// SPDX-License-Identifier: Apache-2.0

// Package sweep releases the addresses of sandboxes whose DEL never came (cases R1, R4). It
// compares the records and the ledger of one node with the sandboxes of the node's container runtime. It reads
// the runtime through CRI v1 and changes nothing there.
//
// A missing answer proves nothing. An address is released only if the runtime shows that the sandbox
// has ended, and if this runtime is known to run the node's pods (INV-2, case D7).
package sweep
