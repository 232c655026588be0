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
	"github.com/allod/allod/cni/direct/delqueue"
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
		t.Fatalf("testdata/%s, a program written for a released library, no longer works: %v\n%s", name, err, cmd.Stderr)
	}
	return out
}

// goCommand uses the settings of fixture.Build, so that no package is compiled twice.
func goCommand(t *testing.T, dir, verb string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), "go", append([]string{verb, "-trimpath"}, args...)...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, append(os.Environ(), "CGO_ENABLED=0"), new(bytes.Buffer)
	return cmd
}

// copyStore copies the embedded store of a release, and returns the path of the copy.
func copyStore(t *testing.T, r recorded.Release) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "ipam.db")
	write(t, path, read(t, r.Path(root, "ipam.db")))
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

// listRecords prints both stores of a release with the library in dir. The keys are the stores' files.
func listRecords(t *testing.T, dir string, r recorded.Release) map[string][]byte {
	t.Helper()
	isOutsideStore := func(o unstructured.Unstructured) bool { return isEndpoint(o) || o.GetKind() == v1alpha1.KindNodeReport }
	resources := slices.DeleteFunc(readResources(t, r), isOutsideStore)
	return map[string][]byte{
		"ipam.db":        runProgram(t, dir, "reader", nil, copyStore(t, r)),
		"resources.yaml": runProgram(t, dir, "reader", encodeJSON(t, map[string]any{"items": resources})),
	}
}

func recordStored(t *testing.T, v version) {
	dir := t.TempDir()
	runProgram(t, v.dir, "writer", nil, dir)
	write(t, v.data.Path(root, "ipam.db"), read(t, dir+"/ipam.db"))
	copyDir(t, v.data.Path(root, "del"), dir+"/del")
	for file, listing := range listRecords(t, v.dir, v.data) {
		write(t, v.data.Path(root, file+".json"), listing)
	}
}

// Records of a released version have the same meaning today (INV-12).
func TestStoredRecords(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r recorded.Release) {
		for file, today := range listRecords(t, root, r) {
			for _, found := range lacking(t, read(t, r.Path(root, file+".json")), today) {
				t.Errorf("%s, written by %s, is read differently today: record%s\nEvery stored record must keep its meaning: fix the decoder.", file, r.Commit, found)
			}
		}
	})
}

// Every owner in the embedded store of a released version can find and release its addresses.
func TestStoredOwners(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r recorded.Release) {
		r.CheckOwners(t, openStore(t, copyStore(t, r)), read(t, r.Path(root, "ipam.db.json")))
	})
}

// The writer works with today's library, so the next release can be recorded.
func TestWriter(t *testing.T) {
	dir := t.TempDir()
	runProgram(t, root, "writer", nil, dir)
	listing := runProgram(t, root, "reader", nil, dir+"/ipam.db")
	recorded.Release{Commit: "today's version", Owners: recorded.Newest().Owners}.CheckOwners(t, openStore(t, dir+"/ipam.db"), listing)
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

// A DEL that a released version queued is done after an upgrade.
func TestStoredQueue(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r recorded.Release) {
		dir := filepath.Join(t.TempDir(), "del")
		copyDir(t, dir, r.Path(root, "del"))
		var got []agentapi.DelRequest
		delqueue.New(dir, "node-a", slog.New(slog.DiscardHandler)).Drain(t.Context(), func(_ context.Context, r agentapi.DelRequest) error {
			got = append(got, r)
			return nil
		})
		want := []agentapi.DelRequest{{
			Attachment: agentapi.Attachment{Network: "pods", ContainerID: "aaaa01", IfName: "eth0"},
			Pod:        agentapi.Pod{Namespace: "shop", Name: "web-0", UID: "11111111-2222-3333-4444-555555555501"},
		}}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("DELs queued by %s that today's queue does (-want +got):\n%s", r.Commit, diff)
		}
	})
}
