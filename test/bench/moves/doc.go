// SPDX-License-Identifier: Apache-2.0

// Package moves measures how long a fixed IP does not answer the LAN when its pod or VM is replaced. `make bench-moves` runs it.
//
// Each command replaces a workload of Allod and one of the real whereabouts at the same time, on the two real kubelets of the
// test bed. The benchmark fails if a sandbox of Allod fails in a move. A missed budget is only printed.
package moves
