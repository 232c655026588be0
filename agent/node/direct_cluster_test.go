// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/recovery"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/containers"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/tunnel/kernel"
)

// refusingCluster writes the kubeconfig of a server that refuses every call, and returns its path.
func refusingCluster(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }))
	t.Cleanup(server.Close)
	path := filepath.Join(t.TempDir(), "kubeconfig")
	text := fmt.Appendf(nil, `{"current-context": "c", "contexts": [{"name": "c", "context": {"cluster": "c"}}], "clusters": [{"name": "c", "cluster": {"server": %q}}]}`, server.URL)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func directModeOn(t *testing.T, node string) (agentapi.Backend, *delqueue.Queue) {
	return directModeIn(t, t.TempDir(), node, "")
}

// directModeIn returns the backend for a request in an address space, on a node with the state directory dir.
func directModeIn(t *testing.T, dir, node, space string) (agentapi.Backend, *delqueue.Queue) {
	log := slog.New(slog.DiscardHandler)
	c := plugin.Conf{NodeName: node, StateDir: dir, LockFile: filepath.Join(dir, "host.lock")}
	c.AddressSpace = space
	c.Datastore.Kubeconfig = refusingCluster(t)
	queue := delqueue.New(serve.QueueDir(dir), node, log)
	b, err := DirectMode{}.newClusterBackend(c, func(string) *delqueue.Queue { return queue }, log)
	if err != nil {
		t.Fatal(err)
	}
	return b, queue
}

// The agent ignores another plugin's pod in a named address space, so a static IP must not depend on whether the agent runs.
func TestContainerBlocksAStaticAddressOnlyInTheDefaultSpace(t *testing.T) {
	static, other := netip.MustParseAddr("10.0.0.5"), netip.MustParseAddr("10.0.0.6")
	look := func(context.Context, []string) (containers.Evidence, error) {
		return containers.Evidence{Interfaces: []containers.Interface{{Addr: static}, {Addr: other}}}, nil
	}
	for space, want := range map[string][]netip.Addr{"": {static, other}, "blue": {other}} {
		b, _ := directModeOn(t, "node-a")
		d := b.(*serve.Server)
		recorder := d.Spaces.Open("").Ledger.(*recovery.Recorder)
		recorder.Space, recorder.Store = space, memstore.New(memstore.Options{}).Store()
		guard := directNode{name: "node-a", machine: machine{look: look}}.newGuard(d.Spaces, recorder, recovery.ApplicantFor([]netip.Addr{static}))
		if got, err := guard.Withheld(t.Context(), netip.MustParsePrefix("10.0.0.0/26"), ""); err != nil || !slices.Equal(got, want) {
			t.Errorf("space %q: withheld are %v, %v", space, got, err)
		}
	}
}

func TestDirectModeChecksTheHostOnlyInTheDefaultSpace(t *testing.T) {
	spaces := memstore.New(memstore.Options{}).Store().Spaces
	n := directNode{name: "node-a", machine: machine{podLink: kernel.PodLink, addrs: serve.HostAddrs}, permits: new(podCIDRCheck).checkAddress}
	for space, want := range map[string]bool{"": true, "blue": false} {
		s := (&directSpaces{node: n, access: serve.NewSpaceAccess(spaces)}).Open(space)
		if got := []bool{s.Pods.(*clusterPods).podLink != nil, s.HostAddrs != nil, s.Permits != nil}; slices.Contains(got, !want) {
			t.Errorf("space %q checks routes, the node's addresses and pod CIDRs: %v", space, got)
		}
	}
}

// A restored record may keep an address that another pod has by now (INV-1).
func TestDirectModeDisputesWhatItsRecorderWithholds(t *testing.T) {
	b, _ := directModeOn(t, "node-a")
	d := b.(*serve.Server)
	recorder, kept := d.Spaces.Open("").Ledger.(*recovery.Recorder), heldBy("u1", "c1", "192.0.2.7")
	recorder.Store = memstore.New(memstore.Options{}).Store()
	answerWith(&recorder.ListReports, withheld.Report{Addr: kept.Addr, Pod: sandboxOwner("u2")})
	if got, err := (directNode{name: "node-a"}).newGuard(d.Spaces, recorder, recovery.Applicant{}).IsDisputed(t.Context(), kept, false); !got || err != nil {
		t.Errorf("it is disputed: %t, %v", got, err)
	}
}

// answerWith makes list return these reports for every query.
func answerWith[Query any](list *func(context.Context, Query) ([]withheld.Report, error), reports ...withheld.Report) {
	*list = func(context.Context, Query) ([]withheld.Report, error) { return reports, nil }
}

// A DEL need not name its address space (INV-10). Once the node has used another space, every request must ask the
// store for the node's spaces (INV-3). This store refuses, so an error shows that it was asked.
func TestDirectModeRemembersOtherSpaces(t *testing.T) {
	dir := t.TempDir()
	for i, space := range []string{"", "blue", ""} {
		b, _ := directModeIn(t, dir, "node-a", space)
		d := b.(*serve.Server)
		if _, err := d.Spaces.ListUsed(t.Context(), nil); (err != nil) != (i > 0) {
			t.Errorf("request %d: got %v", i, err)
		}
		if d.Locks != (serve.Exclusive{Host: serve.HostLock{Path: filepath.Join(dir, "host.lock")}}) || d.Node != "node-a" {
			t.Errorf("request %d has the locks %+v, and the node %q", i, d.Locks, d.Node)
		}
	}
}

// A search that was cut short may have missed a container that has the address (INV-1).
func TestUnfinishedSearchForContainersFails(t *testing.T) {
	b, _ := directModeOn(t, "node-a")
	d := b.(*serve.Server)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if got, err := (directNode{name: "node-a", machine: machine{look: containers.Look}}).newGuard(d.Spaces, d.Spaces.Open("").Ledger.(*recovery.Recorder), recovery.Applicant{}).Withheld(ctx, netip.Prefix{}, ""); err == nil {
		t.Errorf("got %v", got)
	}
}

// An entry that outlived its DEL would bring the record back (INV-3).
func TestDirectDelFailsIfTheLedgerIsUnreadable(t *testing.T) {
	dir := t.TempDir()
	lockFile := filepath.Join(dir, "host.lock")
	if err := os.Symlink(ledger.Dir(lockFile), ledger.Dir(lockFile)); err != nil { // a loop, which not even root can read
		t.Fatal(err)
	}
	if _, err := (directLedger{ledger.New(lockFile, dir, "1", slog.New(slog.DiscardHandler))}).BeginDel(t.Context(), del("c1")); err == nil {
		t.Error("the DEL goes on")
	}
}

// An address under a wrong node name would be released while it is in use (INV-2). A DEL needs no name (INV-10).
func TestDirectModeWithoutANodeNameServesOnlyDels(t *testing.T) {
	b, queue := directModeOn(t, "")
	if _, isRefusing := b.(serve.Refusing); !isRefusing {
		t.Fatalf("got a %T", b)
	}
	err := b.Del(t.Context(), del("c1"))
	if isQueued, _ := queue.Has(attachment("c1")); err != nil || !isQueued {
		t.Errorf("%v, queued: %t", err, isQueued)
	}
}

// The sweep and direct mode must share the agent's turns, lock and queue (INV-2, INV-3).
func TestPartsOfTheAgentShareTheirState(t *testing.T) {
	dir := t.TempDir()
	a, err := NewAgent(config.NodeAgent{
		Name: "node-a", PodUID: "own", Kubeconfig: refusingCluster(t), StateDir: dir, LockFile: filepath.Join(dir, "host.lock"),
		CRISocket: filepath.Join(dir, "cri.sock"), DRANETSocket: filepath.Join(dir, "dranet.sock"), ConfDir: dir, BinDir: dir,
	}, "test", "", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = a.sweeper.Runtimes[0].Close() }()
	if _, err := a.backend.turns.take(t.Context(), attachment("c1")); err != nil {
		t.Fatal(err)
	}
	if s := a.sweeper; !s.InFlight(block.Attachment(attachment("c1"))) || s.InFlight(block.Attachment(attachment("c2"))) || s.OwnPod != "own" || s.Node != "node-a" {
		t.Errorf("the sweeper is %+v", s)
	}
	if a.cache.PodsChanged(); !a.sweeper.Hurry.IsPending() || a.machine.bootID == "" {
		t.Error("a changed pod does not hurry the sweep, or the ledger would outlast a reboot")
	}
	if s := a.backend.defaultSpace; s.served.Ledger != s.recovery.Recorder || a.backend.server.Ledger != (agentLedger{a.backend.ledger, &a.backend.dels}) {
		t.Error("a DEL would leave its entry, and could release the address of another sandbox")
	}
	if s := a.backend.defaultSpace; s.served.IsDelQueued == nil || s.pods.podLink == nil || s.pods.attacher.VMs == nil || s.pods.attacher.Pods.Sandboxes != (serve.Sandboxes{Spaces: a.spaces}) {
		t.Error("the default space would overlook tunnel links, queued DELs, VMs or other spaces")
	}
	for _, list := range []func(context.Context) (map[string]sweep.Sandbox, error){recoveryHost{a}.ListSandboxes, a.devices.sandboxes, new(Agent).listSandboxes} {
		if got, err := list(t.Context()); err == nil {
			t.Errorf("without a runtime the sandboxes are %v", got)
		}
	}
	if err := errors.Join(a.backend.server.Queue.Put(del("c1"), nil), a.devices.queue.Put(del("device"), nil)); err != nil {
		t.Fatal(err)
	}
	for id, want := range map[string]bool{"c1": true, "device": false} {
		if got, _ := delqueue.New(serve.QueueDir(dir), "node-a", a.log).Has(attachment(id)); got != want {
			t.Errorf("direct mode finds the release of %s: %t", id, got)
		}
	}
	release, err := serve.HostLock{Path: a.settings.LockFile}.Exclusive(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	release()
	a.spaces.mustSearch.Store(false)
	leave, err := a.lockHost(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if leave(); !a.spaces.mustSearch.Load() {
		t.Error("the agent has not noticed direct mode")
	}
}

// Direct mode withholds a container's address unless a record has this address for this very interface (INV-1).
func TestListUnrecorded(t *testing.T) {
	addr := netip.MustParseAddr("10.0.0.5")
	record := ipam.Allocation{Addr: addr}
	record.Active = block.Owner{ContainerID: "c1", IfName: "eth0"}
	for name, tt := range map[string]struct {
		on         containers.Interface
		isWithheld bool
	}{
		"recorded":          {containers.Interface{Addr: addr, Name: "eth0", Containers: []string{"c1"}}, false},
		"on the host":       {containers.Interface{Addr: addr, Name: "eth0", OnHost: true}, false},
		"another address":   {containers.Interface{Addr: addr.Next(), Name: "eth0", Containers: []string{"c1"}}, true},
		"another interface": {containers.Interface{Addr: addr, Name: "net1", Containers: []string{"c1"}}, true},
		"another container": {containers.Interface{Addr: addr, Name: "eth0"}, true},
	} {
		got := listUnrecorded([]containers.Interface{tt.on}, []ipam.Allocation{record})
		if slices.Contains(got, tt.on.Addr) != tt.isWithheld {
			t.Errorf("%s: withholds %v", name, got)
		}
	}
}

// The namespace of a pod's old sandbox can linger. That must not block the new one.
func TestAddWithANetworkNamespaceIsNotLate(t *testing.T) {
	addr := netip.MustParseAddr("10.0.0.3")
	n := &wiredNode{lossyNode: &lossyNode{}, interfaces: []containers.Interface{{Addr: addr, Namespace: 1}}}
	for netns, isLate := range map[string]bool{"2": false, "gone": true} {
		node := directNode{netns: netns, machine: n.describeMachine()}
		if got := node.isCurrent(t.Context(), ledger.Entry{Addresses: []ledger.Address{{Addr: addr}}}); got != isLate {
			t.Errorf("namespace %s: late %t", netns, got)
		}
	}
}
