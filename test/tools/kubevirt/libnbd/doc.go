// SPDX-License-Identifier: Apache-2.0

// Package libnbd is empty. It lets `go mod tidy` work without the real binding, which not every module proxy serves.
// KubeVirt needs that binding only to export backups, and programs.sh leaves the export out.
package libnbd
