// SPDX-License-Identifier: Apache-2.0

// Package promises tests the two promises of docs/limits.md: what follows the manual of the newest release keeps
// working, and what any release has stored opens whole. The package recorded lists the releases. Each test compares
// today's code with their testdata/COMMIT, and says which promise is broken.
//
// # What is recorded
//
//	ipam.db, del/     an embedded store and a DEL queue, written by the library of the release
//	ipam.db.history/  the journal of that store
//	resources.yaml    custom resources, written by its agents and its collector
//	node/             the journal and the ledger of one of these agents, and its queued release of a DRANET device
//	*.json            the records of both stores, as testdata/reader printed them with that library
//	*.spaces.json     those of the named address spaces, as testdata/spacereader printed them
//	net.d/            the files that its install command left on a node
//
// An older release has only the files of the features that it had. Only the newest one also has these:
//
//	*.txt             names that users rely on; see lists in names_test.go
//	chart/            the default values of its Helm chart, and the effect of each value
//
// Two checks need other programs, so they are elsewhere. test/kube/crds restores resources.yaml on an
// API server, and install/release/chart renders the values with Helm. The ledger is internal to the
// agent, so agent/node/ledger reads the recorded one.
//
// The promised Go names are those that ipam/doc.go shows. The examples of the library use them all, and are their test.
//
// # Breaking a promise
//
// New names need no entry anywhere. A recorded name may go only where users gain, and with a step in CHANGELOG.md. Add
// its line to knownMissing, with the reason. For the code of a finding, use retired in agent/health/catalog/catalog_test.go.
//
// # Recording a release
//
// Never edit recorded files. For a new release:
//
//  1. Append its commit to recorded.Releases, with the owners and features that it can store.
//  2. If it stores something new, add that to testdata/writer and to the spec in
//     test/kube/upgrade/owners_test.go. Never change what a reader prints: add one if they cannot see the new records.
//  3. Run `make record-release RELEASED=COMMIT` as root, and commit the new directory.
//  4. Delete the *.txt and chart of the former release, and empty knownMissing. In agent/health/catalog/catalog_test.go,
//     bring the released codes up to date, and empty retired.
//  5. Make it RELEASED and CHART_RELEASED in test/tools/tools.mk.
//
// The package has no code but tests and must not be imported.
package promises
