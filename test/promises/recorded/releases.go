// SPDX-License-Identifier: Apache-2.0

// Package recorded lists the released versions whose data is in test/promises/testdata, and checks
// that today's library can work with their records. The tests of both stores share it.
package recorded

import "path/filepath"

// Release is a released version of Allod.
type Release struct {
	Commit string
	// Owners are the kinds of owners that must have an address in both recorded stores. Without this
	// list, a check would pass on data that lacks a kind.
	Owners []OwnerKind
}

// Releases returns the released versions, the oldest first.
func Releases() []Release {
	return []Release{
		{Commit: "791aff3", Owners: []OwnerKind{Pod, Other}},
		{Commit: "186699b", Owners: []OwnerKind{Pod, StickyPod, Claim, VM, MigratingVM, Service, SharingGroup, Tunnel}},
	}
}

// Newest returns the last release.
func Newest() Release {
	all := Releases()
	return all[len(all)-1]
}

// Path returns the path of a recorded file. root is the directory of the module.
func (r Release) Path(root, file string) string {
	return filepath.Join(root, "test", "promises", "testdata", r.Commit, file)
}
