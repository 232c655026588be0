// SPDX-License-Identifier: Apache-2.0

// Package status has the command status, which says whether Allod is healthy, and if not, why and what to do.
//
// read.go gathers the facts. Each source can fail on its own, which makes the parts that need it unknown. The
// function judge is pure: it turns the facts into a Report, with one file for each part. The package never
// writes to the store or to the cluster.
package status
