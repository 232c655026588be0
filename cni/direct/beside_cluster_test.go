// SPDX-License-Identifier: Apache-2.0

//go:build linux

package direct

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// clusterWith returns the backend of a cluster in which the given containers have an address, and a function that
// lists the containers with an address.
func clusterWith(t *testing.T, containerIDs ...string) (agentapi.Backend, func() []string) {
	t.Helper()
	store := memstore.New(memstore.Options{}).Store()
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/28")}
	_, err := store.Pools.Create(t.Context(), "v4", pool.Pool{Name: "v4", Spec: spec.WithDefaults()})
	must(t, err)
	client := ipam.New(store, ipam.Options{})
	s := serverOn(t, store.Spaces)
	for _, id := range containerIDs {
		_, err := s.Add(t.Context(), agentapi.AddRequest{Attachment: attachment(id), Num4: 1})
		must(t, err)
	}
	return s, func() (ids []string) {
		held, err := client.HostAllocations(t.Context(), s.Node)
		must(t, err)
		for _, h := range held {
			ids = append(ids, h.Active.ContainerID)
		}
		slices.Sort(ids)
		return ids
	}
}

// A DEL that misses its store leaks the address (INV-3). Both stores have an address of c, and the cluster one of c2.
//
// The first lookup in an embedded store reads all processes of the host. On a busy machine that takes longer than
// lookupTimeout, so the tests of twoStores use the clock of synctest.
func TestDelReachesTheStoreOfItsAttachment(t *testing.T) {
	pod := agentapi.Pod{Namespace: "shop", Name: "web"}
	for name, tt := range map[string]struct {
		r                   agentapi.DelRequest
		isDamaged, isQueued bool // the embedded store, and its DEL
		wantEmbedded        int
		wantCluster         []string
	}{
		"a container":                       {r: del("c"), wantCluster: []string{"c", "c2"}},
		"a pod that is older than the node": {r: agentapi.DelRequest{Attachment: attachment("c"), Pod: pod}, wantCluster: []string{"c2"}},
		"a pod":                             {r: agentapi.DelRequest{Attachment: attachment("c2"), Pod: pod}, wantEmbedded: 1, wantCluster: []string{"c"}},
		"a pod without CNI_ARGS":            {r: del("c2"), wantEmbedded: 1, wantCluster: []string{"c"}},
		"no pod, and a damaged store":       {r: del("c2"), isDamaged: true, isQueued: true, wantCluster: []string{"c"}},
		"a pod, and a damaged store":        {r: agentapi.DelRequest{Attachment: attachment("c2"), Pod: pod}, isDamaged: true, wantCluster: []string{"c"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster, listCluster := clusterWith(t, "c", "c2")
				s := twoStores{Backend: cluster, embedded: embeddedWith(t, "", "net", 1)}
				if tt.isDamaged {
					must(t, os.WriteFile(s.embedded.db.(*RecoveringDB).path, []byte("damaged"), 0o600))
				}
				must(t, s.Del(t.Context(), tt.r))
				isQueued, _ := s.embedded.server.Queue.(*delqueue.Queue).Has(tt.r.Attachment)
				if got := listCluster(); !slices.Equal(got, tt.wantCluster) || isQueued != tt.isQueued {
					t.Errorf("the cluster has %v; queued: %t", got, isQueued)
				}
				if !tt.isDamaged && len(listEmbedded(t, s.embedded, "")) != tt.wantEmbedded {
					t.Errorf("the embedded store has %v", listEmbedded(t, s.embedded, ""))
				}
			})
		})
	}
}

// The runtime repeats only a request that has failed (INV-3).
func TestFailureOfTheEmbeddedStoreIsReported(t *testing.T) {
	synctest.Test(t, testFailureOfTheEmbeddedStoreIsReported)
}

func testFailureOfTheEmbeddedStoreIsReported(t *testing.T) {
	cluster, _ := clusterWith(t)
	s := twoStores{Backend: cluster, embedded: embeddedWith(t, "", "net", 1)}
	must(t, os.WriteFile(s.embedded.server.Locks.(serve.Exclusive).Host.Path, []byte("foreign"), 0o600))
	must(t, os.WriteFile(serve.QueueDir(filepath.Dir(s.embedded.server.Locks.(serve.Exclusive).Host.Path)), nil, 0o600))
	errDel, errGC := s.Del(t.Context(), del("c")), s.GC(t.Context(), agentapi.GCRequest{Network: "net", Valid: []agentapi.Attachment{}})
	if errDel == nil || errGC == nil {
		t.Errorf("without a lock and a queue: DEL: %v; GC: %v", errDel, errGC)
	}
}

// Other nodes would not know of a pod's address from the embedded store (INV-1).
func TestOnlyPodsUseTheClustersStore(t *testing.T) {
	synctest.Test(t, testOnlyPodsUseTheClustersStore)
}

func testOnlyPodsUseTheClustersStore(t *testing.T) {
	cluster, listCluster := clusterWith(t)
	s := twoStores{Backend: cluster, embedded: embeddedWith(t, "", "net", 1)}
	s.embedded.server.Spaces.(*embeddedSpaces).hostAddrs = nil
	for _, r := range []agentapi.AddRequest{
		{Attachment: attachment("pod"), Num4: 1, Pod: agentapi.Pod{Namespace: "shop", Name: "web"}},
		{Attachment: attachment("podman"), Num4: 1, Pod: agentapi.Pod{Name: "web"}, Pools4: []string{"lan"}},
	} {
		reply, err := s.Add(t.Context(), r)
		must(t, err)
		must(t, s.Check(t.Context(), agentapi.CheckRequest{Attachment: r.Attachment, Addrs: []netip.Addr{reply.Addresses[0].Addr}}))
	}
	if got := listCluster(); !slices.Equal(got, []string{"pod"}) {
		t.Errorf("the cluster has %v", got)
	}
	must(t, s.GC(t.Context(), agentapi.GCRequest{Network: "net", Valid: []agentapi.Attachment{attachment("c")}}))
	if got := listEmbedded(t, s.embedded, ""); len(got) != 1 || len(listCluster()) > 0 {
		t.Errorf("after GC the stores have %v and %v", got, listCluster())
	}
}

func TestWhenAHostHasTwoStores(t *testing.T) {
	for name, tt := range map[string]struct {
		kind  plugin.StoreType
		files []string
		want  bool
	}{
		"a node with an agent":      {files: []string{"ipam.db", "socket"}, want: true},
		"a node with a kubeconfig":  {files: []string{"ipam.db", "kubeconfig"}, want: true},
		"no node":                   {files: []string{"ipam.db"}},
		"no embedded store":         {files: []string{"socket", "kubeconfig"}},
		"the network names a store": {kind: plugin.StoreKubernetes, files: []string{"ipam.db", "socket"}},
	} {
		dir := t.TempDir()
		c := plugin.Conf{NodeName: "one-host", Socket: filepath.Join(dir, "socket"), LockFile: filepath.Join(dir, "host.lock"), StateDir: dir}
		c.Datastore = plugin.Datastore{Type: tt.kind, Path: filepath.Join(dir, "ipam.db"), Kubeconfig: filepath.Join(dir, "kubeconfig")}
		for _, file := range tt.files {
			must(t, os.WriteFile(filepath.Join(dir, file), nil, 0o600))
		}
		if _, got := BesideCluster(c, serve.Refusing{Why: errors.ErrUnsupported}).(twoStores); got != tt.want {
			t.Errorf("%s: two stores: %t", name, got)
		}
	}
}
