// SPDX-License-Identifier: Apache-2.0

// Package promises tests that everything written for a released version, or by it, keeps working.
// The package recorded lists the releases. Each test compares today's code with testdata/COMMIT of
// every release, and says which promise is broken.
//
// # What is recorded
//
//	api/              the exported Go API, as source without bodies
//	*.txt             names that users rely on; see lists in names_test.go
//	ipam.db, del/     an embedded store and a DEL queue, written by the library of the release
//	ipam.db.history/  the journal of that store
//	resources.yaml    custom resources, written by its agents and its collector
//	node/             the journal and the ledger of one of these agents, and its queued release of a DRANET device
//	*.json            the records of both stores, as testdata/reader printed them with that library
//	*.spaces.json     those of the named address spaces, as testdata/spacereader printed them
//	net.d/            the files that its install command left on a node
//	chart/            the default values of its Helm chart, and the effect of each value
//
// An older release has only the files of the features that it had.
//
// The API is stored as source because compiler export data cannot be reviewed, and not every version
// of Go can read it. Internal packages are left out. If a promised package exports an internal type
// through an alias, the type is recorded under the name of the alias.
//
// Two checks need other programs, so they are elsewhere. test/kube/crds restores resources.yaml on an
// API server, and install/release/chart renders the values with Helm. The ledger is internal to the
// agent, so agent/node/ledger reads the recorded one.
//
// # The Go API does not grow
//
// TestGoAPIDoesNotGrow fails for an exported name, method or field that is neither in a release nor in
// intendedAdditions. New shared code belongs in an internal package.
//
// # Recording a release
//
// Never edit recorded files. For a new release:
//
//  1. Append its commit to recorded.Releases, with the owners and features that it can store.
//  2. If it stores something new, add that to testdata/writer and to the spec in
//     test/kube/upgrade/owners_test.go. Never change a reader: add one if they cannot see the new records.
//  3. Run `make record-release RELEASED=COMMIT` as root, and commit the new directory.
//  4. Remove the names that it has released from intendedAdditions, and add its new codes of findings to
//     agent/health/catalog/catalog_test.go.
//  5. Make it the default of RELEASED in test/tools/tools.mk, and add the former default to
//     nightly-cluster in test/suites.mk.
//
// The package has no code but tests and must not be imported.
package promises
