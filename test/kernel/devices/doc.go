// SPDX-License-Identifier: Apache-2.0

// Package devices tests the reconciler of package tunnel with IPIP and WireGuard devices, and on kernels
// that lack a module. It also compares the throughput of the modes. The clusters are invented, and
// no agent runs.
package devices
