// SPDX-License-Identifier: Apache-2.0

package podattach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// oneCluster has one pod under every name, and an instance whose eth0 has reservedMAC.
type oneCluster struct {
	podrequest.LiveReader
	pod           kube.Meta
	instanceReads int
}

func (c *oneCluster) Pod(_ context.Context, _, _, uid string) (kube.Meta, error) {
	pod := c.pod
	pod.UID = cmp.Or(uid, pod.UID)
	return pod, nil
}

func (c *oneCluster) ReadPod(ctx context.Context, namespace, name string) (kube.PodState, error) {
	pod, err := c.Pod(ctx, namespace, name, name)
	return kube.PodState{Namespace: namespace, Name: name, Meta: pod}, err
}

func (*oneCluster) Namespace(context.Context, string) (kube.Meta, error) {
	return kube.Meta{Labels: map[string]string{"team": "own"}}, nil
}

func (*oneCluster) Node(context.Context, string) (kube.Meta, error) {
	return kube.Meta{Labels: map[string]string{"zone": "own"}}, nil
}

func (c *oneCluster) Instance(_ context.Context, namespace, name string) (vmipam.Instance, error) {
	c.instanceReads++
	return vmipam.Instance{Namespace: namespace, Name: name, UID: "vmi", VMUID: "vm", Node: "n0", MACs: map[string]string{"eth0": "0050.56AA.BB01"}}, nil
}

func (c *oneCluster) InstanceWithTaps(ctx context.Context, namespace, name string) (vmipam.Instance, error) {
	return c.Instance(ctx, namespace, name)
}

// newAttacher returns the Attacher of node n1, on a store with some pools and these MAC reservations.
func newAttacher(t *testing.T, pod kube.Meta, reserved ...pool.MACReservation) Attacher {
	store := memstore.New(memstore.Options{}).Store()
	for name, spec := range map[string]pool.Spec{
		"pods":   {CIDR: netip.MustParsePrefix("10.0.0.8/32"), BlockSize: 32},
		"six":    {CIDR: netip.MustParsePrefix("fd00::8/128"), BlockSize: 128},
		"zone":   {CIDR: netip.MustParsePrefix("10.3.0.0/24"), NodeSelector: "zone=other"},
		"here":   {CIDR: netip.MustParsePrefix("10.4.0.0/24"), NodeSelector: "zone=own", AssignmentMode: pool.Manual},
		"theirs": {CIDR: netip.MustParsePrefix("10.6.0.0/24"), AssignmentMode: pool.Manual, NamespaceSelector: "team=other"},
		"off":    {CIDR: netip.MustParsePrefix("10.5.0.0/24"), AssignmentMode: pool.Manual, Disabled: true},
		"closed": {CIDR: netip.MustParsePrefix("10.2.0.0/24"), AssignmentMode: pool.Manual, Ranges: []pool.AddressRange{
			{Name: "x", Addresses: []pool.Interval{"10.2.0.9"}}, {Name: "y", Addresses: []pool.Interval{"10.2.0.20"}},
		}},
		"lan": {CIDR: netip.MustParsePrefix("10.1.0.0/24"), AssignmentMode: pool.Manual, Ranges: []pool.AddressRange{
			{Addresses: []pool.Interval{"10.1.0.100-10.1.0.101"}}, {Addresses: []pool.Interval{"10.1.0.200"}, NamespaceSelector: "team=other"},
		}},
	} {
		if _, err := store.Pools.Create(t.Context(), name, pool.Pool{Name: name, Spec: spec.WithDefaults()}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := store.Reservations.Create(t.Context(), "vms", pool.Reservation{Hosts: append(reserved, hostWith("02:00:00:00:00:00", "10.1.0.100"))}); err != nil {
		t.Fatal(err)
	}
	c, lib, log := &oneCluster{pod: pod}, ipam.New(store, ipam.Options{}), slog.New(slog.DiscardHandler)
	return Attacher{
		Pods: podrequest.Reader{Node: "n1", Objects: c, Live: c, Sandboxes: lib, ListPools: podrequest.NewPoolLister(store.Pools.List), Reservations: store.Reservations, Log: log},
		IPAM: lib, VMs: vmipam.New(lib, store, nil), Log: log,
	}
}

func requestOn(ifName string) agentapi.AddRequest {
	return agentapi.AddRequest{
		Attachment: agentapi.Attachment{Network: "net", ContainerID: "c1", IfName: ifName}, Pod: agentapi.Pod{Namespace: "shop", Name: "db-0", UID: "u1"},
		Num4: 1, HostMask: true,
	}
}

// attach serves r as a node without a ledger would.
func attach(t *testing.T, a Attacher, r agentapi.AddRequest) (none agentapi.AddReply, _ error) {
	p, err := a.Pods.Read(t.Context(), r)
	if err != nil {
		return none, err
	}
	space := serve.Space{Self: pool.Node{Name: "n1"}, IPAM: a.IPAM, ReadLabels: a.Pods.NodeLabels}
	outcome, err := space.Allocate(t.Context(), Pod{a, p}, serve.Terms{})
	return outcome.Reply, err
}

func TestRecordOfAKeptAddressNamesItsKeeper(t *testing.T) {
	const set = block.StatefulSetKind + "/db"
	const claim = `[{"name": "a", "interface": "net1", "ipam-claim-reference": "db"}]`
	for _, tt := range []struct {
		key, value string
		errClaim   error
		want       block.Keeper
	}{
		{annotation.StickyKey, "Retain", nil, set},
		{multus.NetworksKey, claim, nil, block.ClaimKind + "/db"},
		{multus.NetworksKey, claim, context.Canceled, ""},
	} {
		a := newAttacher(t, kube.Meta{Controller: set, Annotations: map[string]string{tt.key: tt.value}})
		a.Claims = storedClaim{network: "net", err: tt.errClaim}
		_, err := attach(t, a, requestOn("net1"))
		record, _ := a.IPAM.AssignmentAttributes(t.Context(), netip.MustParseAddr("10.0.0.8"))
		if record.Active.Keeper != tt.want || !errors.Is(err, tt.errClaim) {
			t.Errorf("%+v: got %+v, %v", tt, record, err)
		}
	}
}

func TestStickyAddressFollowsItsNetworkToAnotherInterface(t *testing.T) {
	a := newAttacher(t, kube.Meta{Controller: block.StatefulSetKind + "/db", Annotations: map[string]string{annotation.StickyKey: "Retain"}})
	for _, ifName := range []string{"net1", "net2"} { // the pool has one address
		r := requestOn(ifName)
		_, errAdd := attach(t, a, r)
		_, errDel := a.IPAM.Detach(t.Context(), ipam.DetachRequest{Attachment: block.Attachment(r.Attachment), Node: "n1"})
		if err := errors.Join(errAdd, errDel); err != nil {
			t.Errorf("%s: %v", ifName, err)
		}
	}
}

func TestReplicaThatWaitsForSharedAddressesLearnsOfReplicaIPs(t *testing.T) {
	a := newAttacher(t, kube.Meta{Controller: block.StatefulSetKind + "/db", Annotations: map[string]string{annotation.AddrsKey: "10.0.0.8"}})
	for i, name := range []string{"db-0", "db-1"} {
		r := requestOn("eth0")
		r.ContainerID, r.Pod.Name, r.Pod.UID = name, name, name
		if _, err := attach(t, a, r); strings.Contains(fmt.Sprint(err), annotation.ReplicaIPsKey) != (i == 1) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// The guest has its IP from the network's earlier IPAM plugin, so only its launcher's report tells it.
func TestTargetGetsTheIPThatItsSourceReports(t *testing.T) {
	for name, tt := range map[string]struct {
		reported, node, link string
		want                 string // the IP, or a part of the error
	}{
		"an IP of another range":   {"10.2.0.20", "n0", "eth0", "10.2.0.20"},
		"an IP of no range":        {"10.2.0.77", "n0", "eth0", "10.2.0.9"},
		"an IP of another network": {"10.4.0.7", "n0", "eth0", "10.2.0.9"},
		"an IP that no pod gets":   {"10.1.0.7", "n0", "eth0", "10.2.0.9"},
		"the IP of another MAC":    {"10.1.0.100", "n0", "eth0", "reserved for"},
		"an earlier target":        {"10.2.0.20", "n2", "eth0", "10.2.0.9"},
		"another interface":        {"10.2.0.20", "n0", "pod1", "10.2.0.9"},
	} {
		a := newAttacher(t, kube.Meta{Launcher: &vmipam.Launcher{VMI: "db", VMIUID: "vmi", MigrationUID: "m"}})
		lists := 0
		a.Pods.ListLaunchers = func(context.Context, string, string) ([]kube.PodState, error) {
			lists++
			reports := []kube.ReportedAddress{{Addr: netip.MustParseAddr(tt.reported), Interface: tt.link}}
			return []kube.PodState{{Meta: kube.Meta{Node: tt.node}, Secondary: reports}}, nil
		}
		r := requestOn("eth0")
		r.Segment, r.Pools4 = true, []string{"closed/x", "lan"}
		reply, err := attach(t, a, r)
		if got := fmt.Sprint(reply.Addresses, err); !strings.Contains(got, tt.want) || lists != 1 {
			t.Errorf("%s: got %s after %d lists", name, got, lists)
		}
	}
}
