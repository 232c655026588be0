// SPDX-License-Identifier: Apache-2.0

// Package recorded lists the released versions whose data is in test/promises/testdata, and checks
// that today's library can work with their records. The tests of both stores share it.
package recorded

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// Release is a released version of Allod.
type Release struct {
	Commit string
	// Owners are the kinds of owners that must have an address in both recorded stores. Without this
	// list, a check would pass on data that lacks a kind.
	Owners []OwnerKind
	// Features must be in the recorded data, for the same reason.
	Features []Feature
}

// Feature is something other than an owner that not every release can store.
type Feature string

// The features.
const (
	Ranges        Feature = "a pool with a named range"
	WidenedPool   Feature = "a widened pool"
	AddressSpaces Feature = "an address space"
	Journal       Feature = "a journal"
	DeviceQueue   Feature = "a queued release of a device"
	NodeReports   Feature = "a NodeReport"
	NodeSubnets   Feature = "a pool with a subnet for each node"
	QueuedNetns   Feature = "a queued DEL with a network namespace"
	RangesOnly    Feature = "a pool that gives no address outside its ranges"
	Ledger        Feature = "the ledger of a node"
	Hosts         Feature = "a reservation for a MAC address"
)

// Has reports whether the recorded data of r has a feature.
func (r Release) Has(f Feature) bool { return slices.Contains(r.Features, f) }

// Releases returns the released versions, the oldest first.
func Releases() []Release {
	return []Release{
		{Commit: "791aff3", Owners: []OwnerKind{Pod, Other}},
		{Commit: "186699b", Owners: []OwnerKind{Pod, StickyPod, Claim, VM, MigratingVM, Service, SharingGroup, Tunnel}},
		{
			Commit:   "6287438",
			Owners:   []OwnerKind{Pod, StickyPod, Claim, VM, MigratingVM, Service, SharingGroup, Tunnel, Device, Stranger},
			Features: []Feature{Ranges, WidenedPool, AddressSpaces, Journal, DeviceQueue, NodeReports},
		},
		{
			Commit:   "2dff8c2",
			Owners:   []OwnerKind{Pod, StickyPod, Claim, VM, MigratingVM, Service, SharingGroup, Tunnel, Device, Stranger},
			Features: []Feature{Ranges, WidenedPool, AddressSpaces, Journal, DeviceQueue, NodeReports, NodeSubnets, QueuedNetns},
		},
		{
			Commit:   "f017f246",
			Owners:   []OwnerKind{Pod, StickyPod, Claim, VM, MigratingVM, Service, SharingGroup, Tunnel, Device, Stranger},
			Features: []Feature{Ranges, WidenedPool, AddressSpaces, Journal, DeviceQueue, NodeReports, NodeSubnets, QueuedNetns, RangesOnly, Ledger},
		},
		{
			Commit:   "d36cc775",
			Owners:   []OwnerKind{Pod, StickyPod, Claim, VM, MigratingVM, Service, SharingGroup, Tunnel, Device, Stranger},
			Features: []Feature{Ranges, WidenedPool, AddressSpaces, Journal, DeviceQueue, NodeReports, NodeSubnets, QueuedNetns, RangesOnly, Ledger, Hosts},
		},
		{
			Commit:   "04ad5e65",
			Owners:   []OwnerKind{Pod, StickyPod, Claim, VM, MigratingVM, Service, SharingGroup, Tunnel, Device, Stranger},
			Features: []Feature{Ranges, WidenedPool, AddressSpaces, Journal, DeviceQueue, NodeReports, NodeSubnets, QueuedNetns, RangesOnly, Ledger, Hosts},
		},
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

// Listings returns the names of the files that list the records of a store, which is "ipam.db" or "resources.yaml".
// The keys are the programs in testdata that have printed them.
func (r Release) Listings(store string) map[string]string {
	files := map[string]string{"reader": store + ".json"}
	if r.Has(AddressSpaces) {
		files["spacereader"] = store + ".spaces.json"
	}
	return files
}

// ReadListings returns the content of the files of [Release.Listings].
func (r Release) ReadListings(t *testing.T, root, store string) (listings [][]byte) {
	t.Helper()
	for _, file := range r.Listings(store) {
		text, err := os.ReadFile(r.Path(root, file))
		if err != nil {
			t.Fatal(err)
		}
		listings = append(listings, text)
	}
	return listings
}
