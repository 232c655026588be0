// SPDX-License-Identifier: Apache-2.0

// Package diagnose says whether Allod is healthy, and if not, why and what to do. The commands status, explain,
// "show tunnels" and bugreport select and print its findings. It never writes to the store or to the cluster.
//
// The files read*.go gather [HealthFacts]. Each source can fail on its own, which makes the parts that need it unknown.
// [Judge] is pure: it turns the facts into a [Report], with one file for each part. causes.go says how a rule finds the
// cause of what it sees, and operations.go which changes are ordinary.
package diagnose
