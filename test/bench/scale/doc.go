// SPDX-License-Identifier: Apache-2.0

// Package scale measures how Allod's cost grows with the cluster. `make bench-scale` runs it, and
// `make bench-sweep` runs TestSweep.
//
// Each test starts a real API server and runs the built agent or collector on it. The other nodes,
// their pods and the Services are synthetic: they are written directly into etcd. Their records are
// modelled on those that the measured programs have just written, managedFields included.
//
// A test fails if a result is wrong, such as a missing route. A missed budget is only printed.
package scale
