// SPDX-License-Identifier: Apache-2.0

package release

import (
	"fmt"
	"io"
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

const (
	address = "10.64.9.15"
	podUID  = "00000000-0000-0000-0000-000000000001"

	ofPod   = "net.c 5 type=workload net=net pod=shop/old uid=" + podUID + " cid=c if=eth0 node=x"
	ofNet1  = "net.c 5 type=workload net=net pod=shop/old uid=" + podUID + " cid=c if=net1 node=x"
	ofClaim = "net.c 5 type=dra net=net pod=shop/old uid=" + podUID + " if=net1 node=x"
	ofLease = "net.shop-db 5 type=vm net=net pod=shop/ if=eth0 vm=db vmuid=vm vmi=vmi"

	node         = "apiVersion: v1, kind: Node, metadata: {name: x}"
	readyNode    = node + ", status: {conditions: [{type: Ready, status: 'True'}]}"
	outOfService = node + ", spec: {taints: [{key: node.kubernetes.io/out-of-service}]}"

	pod         = "apiVersion: v1, kind: Pod, spec: {nodeName: x}, metadata: {namespace: shop, name: old, uid: " + podUID
	reporting   = "}, status: {podIPs: [{ip: " + address + "}], phase: "
	running     = pod + reporting + "Running}"
	terminating = pod + ", deletionTimestamp: '2020-01-01T00:00:00Z'" + reporting + "Running}"
	onLAN       = pod + `, annotations: {k8s.v1.cni.cncf.io/networks: lan,
		k8s.v1.cni.cncf.io/network-status: '[{"name":"shop/lan","interface":"net1","ips":["` + address + `"]}]'}}`

	guest = "apiVersion: kubevirt.io/v1, kind: VirtualMachineInstance, spec: {networks: [{name: a, pod: {}}], domain: {devices: {interfaces: [{name: a}]}}}, " +
		"metadata: {namespace: shop, name: db, uid: "
)

// newCluster returns a cluster in which address has a record.
func newCluster(t *testing.T, record string, objects ...string) *clustertest.Server {
	s, nodes := clustertest.NewHealthyCluster(t, 2)
	s.PutNodes(nodes)
	b, err := block.Decode(block.Wire{Format: 1, CIDR: "10.64.9.0/28", Sequence: "5", Queue: "0-14", Slots: []string{"15 allocated " + record}})
	if err != nil {
		t.Fatal(err)
	}
	s.Put(v1alpha1.FromBlock(b.Relabel("v4", nil)))
	for _, o := range objects {
		s.PutYAML(o)
	}
	return s
}

// rehearse returns what release prints about address.
func rehearse(t *testing.T, s *clustertest.Server, force bool) string {
	t.Helper()
	var out strings.Builder
	r := Releaser{Store: s.Cluster, Out: &out, Progress: output.NewProgress(io.Discard), force: force, dryRun: true}
	all, err := s.Cluster.Snapshot(t.Context(), r.Progress)
	if err == nil {
		err = r.releaseNamed(t.Context(), all, []netip.Addr{netip.MustParseAddr(address)}, nil, "")
	}
	if err != nil || !strings.Contains(out.String(), "would be released") {
		t.Fatalf("%v: %s", err, &out)
	}
	t.Log(&out)
	return out.String()
}

func TestForcedReleaseSaysWhatKeepsTheAddress(t *testing.T) {
	const withheld, again, taint, stop, claim = "is withheld within", "agent of node x records it again", "out-of-service", "stop the VM", "ResourceClaim"
	for name, tc := range map[string]struct {
		record  string
		objects []string
		want    string
	}{
		"terminating on a dead node": {ofPod, []string{node, terminating}, withheld + again + taint},
		"running on a dead node":     {ofPod, []string{node, running}, withheld + again + taint},
		"a dead node saw no sandbox": {ofPod, []string{node, pod + reporting + "Pending, conditions: [{type: PodReadyToStartContainers, status: 'False'}]}"}, withheld + again + taint},
		"secondary on a dead node":   {ofNet1, []string{node, onLAN}, withheld + again + taint},
		"running on a live node":     {ofPod, []string{readyNode, running}, withheld + again},
		"not reported yet":           {ofPod, []string{readyNode, pod + "}"}, again},
		"of a device":                {ofClaim, []string{readyNode, running}, withheld + claim},
		"of an earlier sandbox":      {ofPod, []string{readyNode, strings.Replace(running, address, "10.64.9.1", 1)}, ""},
		"the node is deleted":        {ofPod, []string{terminating}, ""},
		"the node is out of service": {ofPod, []string{outOfService, terminating}, ""},
		"the pod has finished":       {ofPod, []string{node, pod + reporting + "Succeeded}"}, ""},
		"the pod is gone":            {ofPod, []string{node}, ""},
		"another pod has its name":   {ofPod, []string{node, strings.Replace(running, "0001", "0002", 1)}, ""},
		"a lease":                    {ofLease, []string{readyNode, guest + "vmi}, status: {nodeName: x}"}, again + stop},
		"a lease on a dead node":     {ofLease, []string{node, guest + "vmi}, status: {nodeName: x}"}, again + stop + taint},
		"the guest's node is off":    {ofLease, []string{outOfService, guest + "vmi}, status: {nodeName: x}"}, ""},
		"the guest has finished":     {ofLease, []string{readyNode, guest + "vmi}, status: {nodeName: x, phase: Succeeded}"}, ""},
		"the VM has restarted":       {ofLease, []string{readyNode, guest + "next}, status: {nodeName: x}"}, ""},
		"the VM is stopped":          {ofLease, []string{readyNode}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			got := rehearse(t, newCluster(t, tc.record, tc.objects...), true)
			for _, fact := range []string{withheld, again, taint, stop, claim} {
				if want := strings.Contains(tc.want, fact); strings.Contains(got, fact) != want {
					t.Errorf("want %q: %t", fact, want)
				}
			}
			if tc.want == "" && strings.Contains(got, "warning") {
				t.Error("want no warning")
			}
		})
	}
}

func TestForcedReleaseNeedsNoFurtherPermission(t *testing.T) {
	for resource, want := range map[string]string{"pods": "not known", "nodes": "not known", "networkattachmentdefinitions": "is withheld within"} {
		s := newCluster(t, ofNet1, node, onLAN)
		s.Refuse(resource)
		if !strings.Contains(rehearse(t, s, true), want) {
			t.Errorf("without %s: want %q", resource, want)
		}
	}
}

func TestReleaseOfALeakNamesAnotherPodThatReportsIt(t *testing.T) {
	s := newCluster(t, ofPod, readyNode)
	if got := rehearse(t, s, false); strings.Contains(got, "warning") || s.TakeLists()["pods"] > 0 {
		t.Error("a plain leak needs neither a warning nor a list of pods")
	}
	s.Withhold(address)
	if got := rehearse(t, s, false); !strings.Contains(got, "shop/reporter") || !strings.Contains(got, "withheld until") {
		t.Error("want the pod reporter, and what ends the wait")
	}
}

func TestForcedReleaseOfAKeptAddressNamesAPodThatReportsIt(t *testing.T) {
	s := newCluster(t, ofLease, readyNode)
	if got := rehearse(t, s, true); strings.Contains(got, "warning") {
		t.Error("want no warning while no pod reports the address")
	}
	s.PutPodOn("", "stranger", address)
	if got := rehearse(t, s, true); !strings.Contains(got, "shop/stranger") {
		t.Error("want the pod stranger")
	}
}

// try returns what release prints about an address, with its error.
func try(t *testing.T, s *clustertest.Server, addr string) string {
	t.Helper()
	var out strings.Builder
	r := Releaser{Store: s.Cluster, Out: &out, Progress: output.NewProgress(io.Discard), dryRun: true}
	all, err := s.Cluster.Snapshot(t.Context(), r.Progress)
	if err != nil {
		t.Fatal(err)
	}
	err = r.releaseNamed(t.Context(), all, []netip.Addr{netip.MustParseAddr(addr)}, nil, "")
	return fmt.Sprint(&out, err)
}

func TestRefusalNamesTheTaintForADeadNode(t *testing.T) {
	for n, want := range map[string]bool{node: true, readyNode: false} {
		if got := try(t, newCluster(t, ofPod, n, terminating), address); strings.Contains(got, "out-of-service") != want {
			t.Errorf("%s: %s", n, got)
		}
	}
}

func TestRefusalOffersForceOnlyWithItsRisk(t *testing.T) {
	running := strings.Replace(terminating, "deletionTimestamp", "creationTimestamp", 1)
	for pod, offersForce := range map[string]bool{running: false, terminating: true} {
		got := try(t, newCluster(t, ofPod, readyNode, pod), address)
		if strings.Contains(got, "--force") != offersForce || strings.Contains(got, "two pods") != offersForce || strings.Contains(got, "docs/static-ips.md#") == offersForce {
			t.Errorf("%s: %s", pod, got)
		}
	}
}

func TestForcedReleaseSaysThatAStickyAddressIsLost(t *testing.T) {
	const sticky = "net.shop.old 5 type=sticky net=net pod=shop/old uid=" + podUID + " cid=c if=eth0 node=x keeper=StatefulSet.apps/db"
	if got := rehearse(t, newCluster(t, sticky, node, terminating), true); !strings.Contains(got, "gets a new address") {
		t.Error("want a warning about the pod's successor")
	}
}

func TestReleaseOfAWithheldAddressSaysWhatEndsThat(t *testing.T) {
	const free = "10.64.9.3"
	for plugin, want := range map[string]string{"allod": "until the agent", "host-local": "another plugin"} {
		s := newCluster(t, ofPod, readyNode, `apiVersion: k8s.cni.cncf.io/v1, kind: NetworkAttachmentDefinition, metadata: {namespace: shop, name: lan},
			spec: {config: '{"cniVersion":"1.0.0","type":"macvlan","ipam":{"type":"`+plugin+`"}}'}`)
		s.Withhold(free)
		if got := try(t, s, free); !strings.Contains(got, "shop/reporter") || !strings.Contains(got, want) {
			t.Errorf("%s: %s", plugin, got)
		}
	}
}
