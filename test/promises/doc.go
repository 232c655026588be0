// SPDX-License-Identifier: Apache-2.0

// Package promises tests that everything written for a released version, or by it, keeps working.
// The package recorded lists the releases. Each test compares today's code with testdata/COMMIT of
// every release, and says which promise is broken.
//
// # What is recorded
//
//	api/             the exported Go API, as source without bodies
//	*.txt            names that users rely on; see lists in names_test.go
//	ipam.db, del/    an embedded store and a DEL queue, written by the library of the release
//	resources.yaml   custom resources, written by its agents and its collector
//	*.json           the records of both stores, as testdata/reader printed them with that library
//	net.d/           the files that its install command left on a node
//	chart/           the default values of its Helm chart, and the effect of each value
//
// The API is stored as source because compiler export data cannot be reviewed, and not every version
// of Go can read it.
//
// Two checks need other programs, so they are elsewhere. test/kube/crds restores resources.yaml on an
// API server, and install/release/chart renders the values with Helm.
//
// # Recording a release
//
// Never edit recorded files. For a new release:
//
//  1. Append its commit to recorded.Releases.
//  2. If it stores something new, add that to testdata/writer and to test/kube/upgrade/owners_test.go.
//  3. Run `make record-release RELEASED=COMMIT` as root, and commit the new directory.
//
// The package has no code but tests and must not be imported.
package promises
