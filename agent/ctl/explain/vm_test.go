// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// vmStage is the input of a case about the VM shop/db.
type vmStage struct {
	vmCase
	snapshottest.Cast
	config datastore.Config
	claim  owner.Presence // of every IPAMClaim
}

// castWithClaims adds IPAMClaims to the facts of a Cast.
type castWithClaims struct {
	snapshottest.Cast
	claim owner.Presence
}

func (c castWithClaims) Keeping(owner.Holder) owner.Keeping {
	return owner.Keeping{Keeper: c.claim, Successor: owner.Absent}
}

// stageVM returns a cluster of two nodes with a tunnel, after plant has changed it.
func stageVM(t *testing.T, line, pods string, plant func(*vmStage)) vmCase {
	v := vmStage{config: datastore.ConfigDefaults()}
	v.s, v.Cast = snapshottest.WithVM(t, line, strings.Fields(pods)...)
	v.s.Config, v.config.NodeNetwork, v.s.Pools[0].Spec.VXLANMode = &v.config, datastore.NetworkEnabled, pool.Always
	for _, name := range v.Nodes {
		v.nodes = append(v.nodes, pool.Node{Name: name, Labels: map[string]string{"zone": "east"}})
	}
	if plant != nil {
		plant(&v)
	}
	claim := v.s.Affinities[0]
	facts := castWithClaims{v.Cast, v.claim}
	v.network.Config, v.network.Pools, v.network.Affinities = v.config, v.s.Pools, []tunnel.Affinity{{Key: claim.Key, Value: claim.Affinity}}
	v.VMName, v.vmUID, v.vmi, v.Judgement = owners.VMName{Namespace: "shop", Name: "db"}, v.VMUID, v.VMI, owners.Judge(v.s, facts, problem.Agent)
	v.faults = append(audit.Objects(v.s, nil), audit.Owners(v.s, facts)...)
	return v.vmCase
}

func TestVMRows(t *testing.T) {
	const exists = "In use: the VM exists"
	for _, tc := range []struct {
		line, pods   string
		plant        func(*vmStage)
		details, why string
	}{
		{snapshottest.LineStopped, "", nil, "stopped", exists},
		{snapshottest.LineRunning, "", nil, "stopped, pod src on node-a (ended)", exists},
		{snapshottest.LineRunning, "src", nil, "running, pod src on node-a", exists},
		{snapshottest.LineMigrating, "src dst", nil, "migrating from node-a to node-b, pod src on node-a, target dst on node-b", exists},
		{snapshottest.LineTargetOnly, "dst", nil, "migrating from node-a to node-b, target dst on node-b", exists},
		{snapshottest.LineMigrating, "src", nil, "running, pod src on node-a, target dst on node-b (ended)", exists},
		{snapshottest.LineMigrating, "src dst", func(v *vmStage) { v.HandOff().Failed = true }, "running, pod src on node-a, failed target dst on node-b", exists},
		{snapshottest.LineSwapped, "src dst", nil, "running, pod dst on node-b, former pod src on node-a", exists},
		{snapshottest.LineStopped, "src", nil, "running", "Leaked: the VM runs without this IP. The IP is released after 15m"},
		{snapshottest.LineStopped, "", func(v *vmStage) { v.VMUID, v.config.LeakGracePeriod = "", 0 }, "deleted", "Leaked: the VM was deleted. The IP is released 5m after the deletion"},
		{snapshottest.LineRunning, "", func(v *vmStage) { v.VMUID, v.Nodes = "", nil }, "deleted, pod src on node-a (ended)", "Leaked: the VM was deleted. The IP is released 15m after the deletion"},
		{snapshottest.LineStopped, "", func(v *vmStage) { v.NoKubeVirt = errors.New("no CRD") }, "unknown", "Not released: it is unknown whether the VM exists"},
	} {
		v := stageVM(t, tc.line, tc.pods, tc.plant)
		r := view.NewHolderRow(v.s, v.findAddresses()[0], v.Judgement)
		if r.VMDetails != tc.details || r.Why != tc.why || r.OwnerName() != "VM shop/db" {
			t.Errorf("%s: %s; %s\nwant %s; %s", r.OwnerName(), r.VMDetails, r.Why, tc.details, tc.why)
		}
	}
}

func TestTargetWhoseADDFails(t *testing.T) {
	const cause = "this node still routes 10.64.99.2"
	for name, tt := range map[string]struct {
		node, address, reason string
		isShown               bool
	}{
		"it fails":            {"n1", "", sandboxFailed, true},
		"it has started":      {"n1", "10.64.99.2", sandboxFailed, false},
		"it waits for a disk": {"n1", "", "FailedMount", false},
		"it is no target":     {"n0", "", sandboxFailed, false},
	} {
		s, nodes := clustertest.NewHealthyCluster(t, 2)
		s.PutNodes(nodes)
		s.PutVM()
		s.PutWaitingPod("target", tt.node, time.Minute, tt.reason, cause)
		s.Put(clustertest.NewLauncher("target", tt.node, tt.address))
		if text, _ := explainObject(t, s, "vm/db", false); strings.Contains(text, cause) != tt.isShown {
			t.Errorf("%s: %s", name, text)
		}
	}
}

func TestExplainVM(t *testing.T) {
	const stopped, running = snapshottest.LineStopped, snapshottest.LineRunning
	const ofClaim, claimKeeps = " keeper=IPAMClaim.k8s.cni.cncf.io/db.net", "IPAMClaim shop/db.net keeps 10.64.0.65"
	for _, tc := range []struct {
		name, line, pods string
		plant            func(*vmStage)
		want             string // state, restart, migration
		finding          string // "" if there is none
	}{
		{"running", running, "src", nil, "running/yes/yes", ""},
		{"stopped (case K43)", stopped, "", nil, "stopped/yes/yes", ""},
		{"migrating", snapshottest.LineMigrating, "src dst", nil, "migrating/yes/yes", ""},
		{"starting", stopped, "", func(v *vmStage) { v.VMI.UID = "i2" }, "starting/yes/yes", "kubevirt.io/created-by=i2"},
		{"its launcher waits", stopped, "", func(v *vmStage) {
			v.VMI.UID, v.ofLauncher = "i2", Finding{What: "pod shop/next has no IP address"}
		}, "starting/yes/yes", "shop/next has no IP"},
		{"no such VM", snapshottest.LineWeb0, "", func(v *vmStage) { v.VMUID = "" }, "absent//", "does not exist"},
		{"deleted", stopped, "", func(v *vmStage) { v.VMUID = "" }, "deleted//", "that VM is deleted"},
		{"re-created", stopped, "", func(v *vmStage) { v.VMUID = "v2" }, "stopped/yes/yes", ""},
		{"bare", running, "src", func(v *vmStage) { v.VMUID = "" }, "running/no/yes", "has no VirtualMachine"},
		{"disabled, the first launcher keeps its IP", snapshottest.LineWeb0, "95f1", func(v *vmStage) {
			v.VMI.Pods, v.config.KubeVirtVMAddressPersistence = []string{"95f1"}, false
		}, "running/yes/yes", ""},
		{"an IPAMClaim", running + ofClaim, "src", func(v *vmStage) { v.claim = owner.Present }, "running/yes/yes", claimKeeps},
		{"an IPAMClaim, bare", running + ofClaim, "src", func(v *vmStage) { v.claim, v.VMUID = owner.Present, "" }, "running/yes/yes", claimKeeps},
		{"an IPAMClaim, deleted VM", stopped + ofClaim, "", func(v *vmStage) { v.claim, v.VMUID = owner.Present, "" }, "deleted//", claimKeeps},
		{"a deleted IPAMClaim, bare", running + ofClaim, "src", func(v *vmStage) { v.claim, v.VMUID = owner.Absent, "" }, "running/no/yes", "no longer keeps 10.64.0.65"},
		{"strict", running, "src", func(v *vmStage) { v.config.StrictAffinity = true }, "running/on some nodes/no", "cannot move to node-b, because strictAffinity"},
		{"strict, never started", snapshottest.LineWeb0, "", func(v *vmStage) { v.config.StrictAffinity = true }, "stopped/on some nodes/no", "strictAffinity will"},
		{"all nodes are selected", running, "src", func(v *vmStage) { v.s.Pools[0].Spec.NodeSelector = "zone" }, "running/yes/yes", ""},
		{"no node is selected", running, "src", func(v *vmStage) { v.s.Pools[0].Spec.NodeSelector = "!zone" }, "running/no/no", "change the selector"},
		{"two of three nodes are selected", running, "src", func(v *vmStage) {
			v.s.Pools[0].Spec.NodeSelector, v.nodes = "zone", append(v.nodes, pool.Node{Name: "node-c", Labels: map[string]string{}})
		}, "running/on some nodes/on some nodes", "cannot move to node-c, because"},
		{"no node network", running, "src", func(v *vmStage) { v.config.NodeNetwork = "" }, "running/yes/yes", "--node-network Enabled"},
		{"no tunnel", running, "src", func(v *vmStage) { v.s.Pools[0].Spec.VXLANMode = pool.Never }, "running/yes/yes", "Otherwise set the pool's vxlanMode"},
		{"a bridge", running, "src", func(v *vmStage) { v.VMI.BridgedLinks = []string{"eth0"} }, "running/yes/yes", "macAddress"},
		{"a bridge with a MAC address", running, "src", func(v *vmStage) {
			v.VMI.BridgedLinks, v.VMI.MACs = []string{"eth0"}, map[string]string{"eth0": "02:00:00:00:00:01"}
		}, "running/yes/yes", ""},
		{"decentralized", running, "src", func(v *vmStage) { v.VMI.Decentralized = true }, "running/yes/no", "without sendTo"},
		{"silent node", running, "", func(v *vmStage) { v.NodesAre = owner.Silent }, "stopped/yes/yes", "out-of-service"},
		{"old launcher", running, "src", func(v *vmStage) { v.VMI.UID = "i2" }, "running/yes/yes", "src of an earlier run is still running"},
		{"old launcher without DEL", running, "", func(v *vmStage) { v.VMI.UID = "i2" }, "starting/yes/yes", "within seconds once the old sandbox is gone"},
		{"no intent", stopped, "", func(v *vmStage) { v.s.Handles = nil }, "stopped/no/yes", "IPAMHandle"},
		{"ordinary address", snapshottest.LineWeb0, "95f1", func(v *vmStage) { v.VMI.Pods = []string{"95f1"} }, "running/no/yes", "still belongs to pod web-0"},
		{"the route has not moved", snapshottest.LineSwapped, "src dst", nil, "running/yes/yes", "go to node node-a, but its active pod is on node node-b"},
		{"the route has moved", snapshottest.LineSwapped, "src dst", func(v *vmStage) {
			v.network.Endpoints = []tunnel.Endpoint{{Node: "node-b", HostRoutes: []tunnel.HostRoute{{Addr: v.s.Blocks[0].Addr(1), Seq: 1020}}}}
		}, "running/yes/yes", ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			e := stageVM(t, tc.line, tc.pods, tc.plant).buildExplanation()
			var out strings.Builder
			e.writeTo(page{w: &out, width: 1000, program: "allod-agent"})
			got := fmt.Sprintf("%s/%s/%s", e.State, e.SurvivesRestart, e.SurvivesMigration)
			if got != tc.want || !strings.Contains(out.String(), tc.finding) || (tc.finding == "") != (len(e.Findings) == 0) {
				t.Errorf("want %s and the finding %q, got\n%s", tc.want, tc.finding, &out)
			}
		})
	}
}

func TestWhyAVMWaitsComesFirst(t *testing.T) {
	const cause = "Pod shop/next has no IP address."
	e := stageVM(t, snapshottest.LineWeb0, "", func(v *vmStage) { v.VMI.UID, v.ofLauncher = "i2", Finding{What: cause} }).buildExplanation()
	var out strings.Builder
	e.writeTo(page{w: &out, width: 1000})
	if lines := strings.Split(out.String(), "\n"); lines[1] != cause || strings.Count(out.String(), cause) != 1 {
		t.Errorf("got\n%s", &out)
	}
}
