// SPDX-License-Identifier: Apache-2.0

// Package kernel tests the reconciler of package tunnel on the real kernel, with invented clusters
// and without an agent. The programs ip, bridge and nft judge the result.
package kernel
