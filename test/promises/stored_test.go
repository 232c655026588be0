// SPDX-License-Identifier: Apache-2.0

package promises

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/promises/recorded"
	"github.com/allod/allod/tunnel"
)

// runProgram runs a program of testdata with the library of the module in dir.
func runProgram(t *testing.T, dir, name string, stdin []byte, args ...string) []byte {
	t.Helper()
	source, err := filepath.Abs(filepath.Join("testdata", name, "main.go"))
	if err := errors.Join(err, track()); err != nil {
		t.Fatal(err)
	}
	cmd := goCommand(t, dir, "run", append([]string{source}, args...)...)
	cmd.Stdin = bytes.NewReader(stdin)
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("testdata/%s no longer works: %v\n%s", name, err, cmd.Stderr)
	}
	return out
}

// goCommand keeps the settings of the environment, as fixture.Build does, so that no package is compiled twice.
func goCommand(t *testing.T, dir, verb string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), "go", append([]string{verb, "-buildvcs=false"}, args...)...)
	cmd.Dir, cmd.Stderr = dir, new(bytes.Buffer)
	return cmd
}

// copyStore copies the embedded store of a release with its journal, and returns the path of the copy.
func copyStore(t *testing.T, r recorded.Release) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "ipam.db")
	write(t, path, read(t, r.Path(root, "ipam.db")))
	if r.Has(recorded.Journal) {
		copyDir(t, path+".history", r.Path(root, "ipam.db.history"))
	}
	return path
}

func openStore(t *testing.T, path string) datastore.Store {
	t.Helper()
	store, err := boltstore.OpenStore(t.Context(), path, boltstore.Options{}, kv.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return store
}

func readResources(t *testing.T, r recorded.Release) []unstructured.Unstructured {
	t.Helper()
	var list struct{ Items []unstructured.Unstructured }
	if err := yaml.Unmarshal(read(t, r.Path(root, "resources.yaml")), &list); err != nil {
		t.Fatal(err)
	}
	return list.Items
}

func isEndpoint(o unstructured.Unstructured) bool { return o.GetKind() == v1alpha1.KindTunnelEndpoint }

func encodeJSON(t *testing.T, v any) []byte {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// listRecords prints both stores of a release with the library in dir. The keys are the files of the listings.
func listRecords(t *testing.T, dir string, r recorded.Release) map[string][]byte {
	t.Helper()
	all := map[string][]byte{}
	for program, file := range r.Listings("ipam.db") {
		all[file] = runProgram(t, dir, program, nil, copyStore(t, r))
	}
	for program, file := range r.Listings("resources.yaml") {
		resources := readResources(t, r)
		if program == "reader" {
			resources = slices.DeleteFunc(resources, isUnknownToReader)
		}
		all[file] = runProgram(t, dir, program, encodeJSON(t, map[string]any{"items": resources}))
	}
	return all
}

// isUnknownToReader reports whether testdata/reader would refuse an object. Other programs and tests read these kinds.
func isUnknownToReader(o unstructured.Unstructured) bool {
	return slices.Contains([]string{
		v1alpha1.KindTunnelEndpoint, v1alpha1.KindNodeReport, v1alpha1.KindSpaceBlock, v1alpha1.KindSpaceAffinity, v1alpha1.KindSpaceHandle,
	}, o.GetKind())
}

func recordStored(t *testing.T, v version) {
	dir := t.TempDir()
	runProgram(t, v.dir, "writer", nil, dir)
	write(t, v.data.Path(root, "ipam.db"), read(t, dir+"/ipam.db"))
	copyDir(t, v.data.Path(root, "del"), dir+"/del")
	copyDir(t, v.data.Path(root, "ipam.db.history"), dir+"/ipam.db.history")
	for file, listing := range listRecords(t, v.dir, v.data) {
		write(t, v.data.Path(root, file), listing)
	}
}

// Records of a released version have the same meaning today (INV-12).
func TestStoredRecords(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r recorded.Release) {
		for file, today := range listRecords(t, root, r) {
			for _, found := range lacking(t, read(t, r.Path(root, file)), today) {
				t.Errorf("the store in %s, written by %s, is read differently today: record%s\nEvery stored record must keep its meaning: fix the decoder.", file, r.Commit, found)
			}
		}
	})
}

// Every owner in the embedded store of a released version can find and release its addresses.
func TestStoredOwners(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r recorded.Release) {
		r.CheckOwners(t, openStore(t, copyStore(t, r)), r.ReadListings(t, root, "ipam.db")...)
	})
}

// The writer works with today's library, so the next release can be recorded.
func TestWriter(t *testing.T) {
	dir := t.TempDir()
	runProgram(t, root, "writer", nil, dir)
	next := recorded.Newest()
	next.Commit = "today's version"
	var listings [][]byte
	for program := range next.Listings("ipam.db") {
		listings = append(listings, runProgram(t, root, program, nil, dir+"/ipam.db"))
	}
	next.CheckOwners(t, openStore(t, dir+"/ipam.db"), listings...)
	checkJournal(t, journal.OfStore(dir+"/ipam.db"), dir+"/ipam.db.history")
}

// Today's agent understands every field that the agent of a released version published for its peers.
func TestStoredEndpoints(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r recorded.Release) {
		endpoints := slices.DeleteFunc(readResources(t, r), func(o unstructured.Unstructured) bool { return !isEndpoint(o) })
		if hasTunnels := slices.Contains(r.Owners, recorded.Tunnel); hasTunnels != (len(endpoints) > 0) {
			t.Fatalf("%d TunnelEndpoints are recorded, but the release has tunnels: %t", len(endpoints), hasTunnels)
		}
		for _, o := range endpoints {
			var stored, rewritten v1alpha1.TunnelEndpoint
			if err := json.Unmarshal(encodeJSON(t, o.Object), &stored); err != nil {
				t.Fatal(err)
			}
			tunnel.EndpointOf(&stored).WriteTo(&rewritten, time.Now())
			for _, found := range lacking(t, encodeJSON(t, o.Object["spec"]), encodeJSON(t, rewritten.Spec)) {
				t.Errorf("TunnelEndpoint %s, written by %s, is read differently today: spec%s", o.GetName(), r.Commit, found)
			}
		}
	})
}

// Today's types have every field that the agent of a released version reported about its node.
func TestStoredReports(t *testing.T) {
	forEachReleaseWith(t, recorded.NodeReports, func(t *testing.T, r recorded.Release) {
		reports := slices.DeleteFunc(readResources(t, r), func(o unstructured.Unstructured) bool { return o.GetKind() != v1alpha1.KindNodeReport })
		if len(reports) == 0 {
			t.Fatal("no NodeReport is recorded")
		}
		for _, o := range reports {
			stored := encodeJSON(t, o.Object)
			for _, found := range lacking(t, stored, encodeJSON(t, parseYAML[v1alpha1.NodeReport](t, stored))) {
				t.Errorf("NodeReport %s, written by %s, is read differently today: %s", o.GetName(), r.Commit, found)
			}
		}
	})
}

// drainQueue returns the requests that today's queue of a node finds in a copy of a recorded directory.
func drainQueue(t *testing.T, recordedDir, node string) (got []agentapi.DelRequest) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "queue")
	copyDir(t, dir, recordedDir)
	delqueue.New(dir, node, slog.New(slog.DiscardHandler)).Drain(t.Context(), func(_ context.Context, r agentapi.DelRequest) error {
		got = append(got, r)
		return nil
	})
	return got
}

// A release that the agent of a released version queued for DRANET still names the record of its device. The entry
// has the profile as its network, the claim's UID as its container, and the address as its interface.
// test/kube/upgrade shows that today's agent completes it.
func TestStoredDeviceQueue(t *testing.T) {
	forEachReleaseWith(t, recorded.DeviceQueue, func(t *testing.T, r recorded.Release) {
		queued := drainQueue(t, r.Path(root, "node/dranet-releases"), "node-c")
		if len(queued) != 1 {
			t.Fatalf("today's queue finds %+v, want one release", queued)
		}
		entry := queued[0]
		for _, o := range readResources(t, r) {
			if o.GetKind() != v1alpha1.KindBlock {
				continue
			}
			_, b, _, err := v1alpha1.BlockCodec().Decode(encodeJSON(t, o.Object))
			if err != nil {
				t.Fatal(err)
			}
			for addr, s := range b.All() {
				isOfClaim := s.Type == block.DRA && string(s.Handle) == "dra."+entry.ContainerID+"."+s.Active.PodUID
				if s.State == block.Allocated && isOfClaim && s.Active.Network == entry.Network && addr.String() == entry.IfName {
					return
				}
			}
		}
		t.Errorf("the queued release %+v names no device in resources.yaml", entry)
	})
}

// A DEL that a released version queued is done after an upgrade.
func TestStoredQueue(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r recorded.Release) {
		got := drainQueue(t, r.Path(root, "del"), "node-a")
		want := []agentapi.DelRequest{{
			Attachment: agentapi.Attachment{Network: "pods", ContainerID: "aaaa01", IfName: "eth0"},
			Pod:        agentapi.Pod{Namespace: "shop", Name: "web-0", UID: "11111111-2222-3333-4444-555555555501"},
		}}
		if r.Has(recorded.QueuedNetns) {
			want[0].Netns = os.DevNull // The queue keeps only the fact that there was one.
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("DELs queued by %s that today's queue does (-want +got):\n%s", r.Commit, diff)
		}
	})
}
