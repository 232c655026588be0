// SPDX-License-Identifier: Apache-2.0

package bynode

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"go4.org/netipx"
	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/kube/flannelnode"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/flannel"
	"github.com/allod/allod/agent/migrations/hostlocal"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// accepting is a store that accepts every rehearsal.
type accepting struct{ migrations.Store }

func (accepting) Apply(context.Context, bool, ...v1alpha1.Object) error { return nil }

// plannerFor returns the planner for all nodes of a cluster. Each subnet is a waiting node: a, b and so on.
func plannerFor(source string, d migration.Direction, subnets ...string) *planner {
	s := &survey{}
	if source == migration.Flannel {
		s.flannel = &daemonSet{Config: flannel.Config{Networks: []netip.Prefix{netip.MustParsePrefix("10.244.0.0/16")}, Backend: flannel.VXLAN}}
	}
	for i, subnet := range subnets {
		n := &inspectedNode{name: fmt.Sprintf("%c", 'a'+i), chosen: true, agent: podWith("allod")}
		n.Labels, n.State, n.Settled = map[string]string{corev1.LabelHostname: n.name}, migrations.Waiting, true
		n.Ranges = []hostlocal.Range{hostlocal.RangeOf(netip.MustParsePrefix(subnet))}
		s.nodes = append(s.nodes, n)
	}
	return &planner{Migrator: &Migrator{source: source, store: accepting{}, cluster: &clusterClient{}}, survey: s, direction: d, isForAllNodes: true}
}

func podWith(image string) *corev1.Pod {
	return &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Image: image}}}}
}

// text returns the obstacles of the plan, or else its notes and steps.
func (p *planner) text() string {
	if p.Obstacles != nil {
		return fmt.Sprint(p.Obstacles)
	}
	lines := slices.Clone(p.Notes)
	for _, s := range p.Steps {
		lines = append(lines, s.Text)
	}
	return strings.Join(lines, "\n")
}

func workloadPool(name, cidr string) pool.Pool {
	return pool.Pool{Name: name, Spec: pool.Spec{CIDR: netip.MustParsePrefix(cidr), BlockSize: 24, AllowedUses: []pool.Use{pool.UseWorkload}}}
}

func TestForward(t *testing.T) {
	two := []string{"10.244.0.0/24", "10.244.1.0/24"}
	for _, tt := range []struct {
		name, source string
		subnets      []string
		change       func(*planner)
		want         string
	}{
		{"ranges that are blocks", migration.Flannel, two, nil, "autoAllocateBlocks: false\ncreate IPPool flannel-10.244.0.0-16\nclaim the ranges of 2 nodes\nnode a: record"},
		{"dormant policies", migration.Flannel, two, nil, "networkPolicy.enabled=false"},
		{"ranges larger than a block", migration.Flannel, []string{"10.244.0.0/23"}, nil, "IPAMConfiguration\ncreate IPPool flannel-10.244.0.0-23\n"},
		{"ranges of two sizes", migration.Flannel, []string{"10.244.0.0/24", "10.244.1.0/25"}, nil, "IPPool flannel-10.244.0.0-24, flannel-10.244.1.0-25"},
		{"another pool of pods", migration.Flannel, two, func(p *planner) {
			p.stored.Pools = []pool.Pool{workloadPool("second", "10.9.0.0/16")}
		}, "IPPool flannel-10.244.0.0-24, flannel-10.244.1.0-24"},
		{"a late node with another size", migration.Flannel, []string{"10.244.0.0/25"}, func(p *planner) {
			p.stored.Pools = []pool.Pool{workloadPool("flannel-10.244.0.0-16", "10.244.0.0/16")}
			p.stored.Pools[0].Spec.Gateway.Second = true
		}, "its range 10.244.0.0/25 is not a block"},
		{"a node's address in the network", migration.Flannel, two, func(p *planner) {
			p.nodes[1].InternalIPs = []netip.Addr{netip.MustParseAddr("10.244.200.1")}
		}, "its own address 10.244.200.1 lies in"},
		{"another interface than the InternalIP's", migration.Flannel, two, func(p *planner) {
			p.nodes[0].Flannel = flannelnode.Notes{Backend: flannel.VXLAN, PublicIPs: tunnel.PairOf(netip.MustParseAddr("192.0.2.1"))}
		}, "--finish will be refused: node a: Flannel sends to [192.0.2.1]"},
		{"one subnet on two nodes", migration.HostLocal, []string{"10.88.0.0/16", "10.88.0.0/16"}, nil, "overlaps the range 10.88.0.0/16 of node a"},
		{"the subnet of a node that was moved before", migration.HostLocal, two, func(p *planner) {
			p.stored.Pools = []pool.Pool{workloadPool("host-local-10.244.1.0-24", two[1])}
			p.stored.Pools[0].Spec.NodeSelector, p.nodes[0].chosen = selectorOf(p.nodes[0]), false
		}, "is the pool of node a"},
		{"a pool that was widened over another node's subnet", migration.HostLocal, two, func(p *planner) {
			p.stored.Pools = []pool.Pool{widened(p.poolFor(p.nodes[0], p.nodes[0].Ranges[0]))}
		}, "set its cidr back to 10.244.0.0/24"},
		{"two nodes with one host name", migration.HostLocal, two, func(p *planner) { p.nodes[1].Labels = p.nodes[0].Labels }, "another node has the same"},
		{"a reservation of an older version without its pool", migration.HostLocal, two, func(p *planner) {
			p.stored.Reservations = []pool.Reservation{{Name: "host-local-10.244.0.0-24"}}
		}, "an interrupted command has left\ncreate IPPool"},
		{"X7: a run begins with the last probe", migration.HostLocal, two, func(p *planner) {
			p.nodes[0].State = migrations.Moved
		}, "node a: start a pod, and let it reach older pods\nnode b: record"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p := plannerFor(tt.source, migration.Forward, tt.subnets...)
			if tt.change != nil {
				tt.change(p)
			}
			p.hasSharedPools = p.canSharePools()
			if err := p.planForward(t.Context()); err != nil || !strings.Contains(p.text(), tt.want) {
				t.Errorf("%v:\n%s\nwant %q", err, p.text(), tt.want)
			}
		})
	}
}

// limitTo sets rangeStart and rangeEnd of the node's subnet.
func (n *inspectedNode) limitTo(spans ...string) {
	n.Ranges[0].Spans = nil
	for _, text := range spans {
		n.Ranges[0].Spans = append(n.Ranges[0].Spans, netipx.MustParseIPRange(text))
	}
}

func TestRangesOfHostLocal(t *testing.T) {
	const name = "host-local-10.1.0.0-24"
	for _, tt := range []struct {
		name   string
		spans  []string
		stored []pool.Pool
		want   string // the addresses of the pool's range, and what the network asks for
	}{
		{"all but the gateway", []string{"10.1.0.2-10.1.0.254"}, nil, "[] []"},
		{"several spans", []string{"10.1.0.90-10.1.0.99", "10.1.0.8-10.1.0.80"}, nil, "[10.1.0.8-10.1.0.80 10.1.0.90-10.1.0.99] [" + name + "/my-net]"},
		{"the pool of an older version", []string{"10.1.0.8-10.1.0.80"}, []pool.Pool{workloadPool(name, "10.1.0.0/24")}, "[] []"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p := plannerFor(migration.HostLocal, migration.Forward, "10.1.0.0/24")
			n := p.nodes[0]
			n.Network, p.stored.Pools = "My_net", tt.stored
			n.limitTo(tt.spans...)
			var intervals []pool.Interval
			for _, r := range p.poolFor(n, n.Ranges[0]).Spec.Ranges {
				intervals = append(intervals, r.Addresses...)
			}
			if got := fmt.Sprint(intervals, p.listReferences(n)[name]); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

// A rollback of host-local deletes the pools of moved and of deleted nodes, and no others (INV-2).
func TestRollbackKeepsThePoolsOfFinishedNodes(t *testing.T) {
	p := plannerFor(migration.HostLocal, migration.Rollback, "10.1.0.0/24", "10.2.0.0/24", "10.3.0.0/24")
	for _, n := range p.nodes {
		of := p.poolFor(n, n.Ranges[0])
		p.stored.Pools, p.stored.Reservations = append(p.stored.Pools, of), append(p.stored.Reservations, pool.Reservation{Name: of.Name}, pool.Reservation{Name: pool.RangeCopyName(of.Name)})
	}
	p.stored.Pools = append(p.stored.Pools, workloadPool("own", "10.9.0.0/16"))
	p.nodes[0].State, p.nodes[1].State, p.nodes = migrations.Finished, migrations.Moved, p.nodes[:2]
	pools, reservations := p.objectsToDelete()
	const want = "host-local-10.2.0.0-24, host-local-10.3.0.0-24"
	const wantReserved = "host-local-10.2.0.0-24, allod-ranges-host-local-10.2.0.0-24, host-local-10.3.0.0-24, allod-ranges-host-local-10.3.0.0-24"
	if poolNames(pools) != "IPPool "+want || plaintext.FirstFew(reservations) != wantReserved {
		t.Errorf("%s, and the reservations %v", poolNames(pools), reservations)
	}
}

// widened returns p with twice as many addresses.
func widened(p pool.Pool) pool.Pool {
	p.FormerCIDRs = []netip.Prefix{p.Spec.CIDR}
	p.Spec.CIDR = netip.PrefixFrom(p.Spec.CIDR.Addr(), p.Spec.CIDR.Bits()-1).Masked()
	return p
}

// afterWidening returns the planner for a moved node with the subnet 10.244.0.0/24, whose pool was widened.
func afterWidening(source string, d migration.Direction) *planner {
	p := plannerFor(source, d, "10.244.0.0/24")
	n := p.nodes[0]
	n.State, p.hasSharedPools = migrations.Moved, p.canSharePools()
	p.stored.Pools = []pool.Pool{widened(p.poolFor(n, n.Ranges[0]))}
	return p
}

func TestWidenedPoolStaysThePoolOfTheMove(t *testing.T) {
	for _, source := range []string{migration.HostLocal, migration.Flannel} {
		t.Run(source, func(t *testing.T) {
			p := afterWidening(source, migration.Rollback)
			n, made := p.nodes[0], p.stored.Pools[0]
			if got := p.poolFor(n, n.Ranges[0]).Spec.CIDR; got != made.Spec.CIDR {
				t.Errorf("a repeated move would change the CIDR from %s to %s", made.Spec.CIDR, got)
			}
			p.planRollback()
			if !p.hasPool(n) || !strings.Contains(p.text(), "delete the pools") {
				t.Errorf("the rollback leaves the pool:\n%s", p.text())
			}

			added := netipx.PrefixLastIP(made.Spec.CIDR).Prev()
			b, err := block.New(netip.PrefixFrom(added, 24).Masked(), block.Host(n.name), 1, time.Now())
			if err != nil {
				t.Fatal(err)
			}
			owner := block.Owner{Network: "pods", ContainerID: "c", IfName: "eth0", Node: n.name}
			if b, _, err = b.Assign(added, block.Request{Handle: "pods.c", Type: block.Workload, Owner: owner, Now: time.Now()}); err != nil {
				t.Fatal(err)
			}
			p = afterWidening(source, migration.Rollback)
			p.stored.Blocks = []snapshot.Block{{Block: b}}
			p.planRollback()
			if !strings.Contains(p.text(), "from the widened IPPool "+made.Name) {
				t.Errorf("the rollback abandons %s:\n%s", added, p.text())
			}
		})
	}
}

// recording is a store that keeps the pools that are applied.
type recording struct {
	accepting
	pools []*v1alpha1.IPPool
}

func (r *recording) Apply(_ context.Context, _ bool, objects ...v1alpha1.Object) error {
	for _, o := range objects {
		r.pools = append(r.pools, o.(*v1alpha1.IPPool))
	}
	return nil
}

func TestFinishGivesAWidenedPoolItsTunnel(t *testing.T) {
	for _, isWaiting := range []bool{false, true} {
		p, store := afterWidening(migration.Flannel, migration.Finish), &recording{}
		p.store, p.flannel.isConfined = store, true
		p.cluster = nil // so that a step does not read the record of the move
		if stored := &p.stored.Pools[0]; isWaiting {
			stored.Edit = &pool.Edit{Spec: stored.Spec}
			stored.Spec.CIDR, stored.FormerCIDRs = stored.FormerCIDRs[0], nil
		}
		p.planNodeNetwork(nil)
		if !strings.HasPrefix(p.text(), "set vxlanMode") {
			t.Fatalf("edit waits: %t; steps:\n%s", isWaiting, p.text())
		}
		if err := p.Steps[0].Do(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := store.pools[0].Spec; got.CIDR != "10.244.0.0/15" || got.VXLANMode != pool.Always {
			t.Errorf("edit waits: %t; wrote %+v", isWaiting, got)
		}
	}
}

func TestOnlyTheFinishLooksAtNodesThatAreNotChosen(t *testing.T) {
	p := plannerFor(migration.Flannel, migration.Forward, "10.244.0.0/24", "10.244.1.0/24", "10.244.2.0/24")
	p.nodes[0].chosen = false
	p.nodes[2].addObstacle("bring the node back", "it is not Ready")
	for direction, want := range map[migration.Direction][]*inspectedNode{migration.Forward: p.nodes[1:2], migration.Finish: p.nodes[:2]} {
		if got := p.nodesToInspect(migrations.Request{Direction: direction}); !slices.Equal(got, want) {
			t.Errorf("%s: got %d nodes, want %d", direction, len(got), len(want))
		}
	}
}

func TestFlannelLeavesTheSettingsUnlessItsPoolNeedsThem(t *testing.T) {
	for hasField, want := range map[bool]string{true: "restore strictAffinity", false: "maxBlocksPerHost: 1"} {
		p := afterWidening(migration.Flannel, migration.Finish)
		if !p.stored.Pools[0].Spec.NodeSubnets {
			t.Fatal("the pool of the move lacks nodeSubnets")
		}
		p.stored.Pools[0].Spec.NodeSubnets = hasField // an older version has made it without
		if p.planFlannelEnd(); !strings.Contains(p.text(), want) {
			t.Errorf("got %q, want %q", p.text(), want)
		}
	}
}
