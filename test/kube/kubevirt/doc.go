// SPDX-License-Identifier: Apache-2.0

// Package kubevirt replays timelines of KubeVirt on three connected nodes, with real agents and CNI
// calls. A timeline is a file in testdata/timelines: KubeVirt's writes step by step, and the state
// of the VM's address after each step. timeline_test.go describes the format.
//
// It also tests the admission policies for VMs, and the chart with the manual's values for them.
//
// No KubeVirt runs. The timelines were derived from the source code of KubeVirt 1.9; they are not
// recordings of a cluster.
package kubevirt
