// SPDX-License-Identifier: Apache-2.0

// Package arm64 runs the programs of a release for arm64 under QEMU.
package arm64
