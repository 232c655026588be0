// SPDX-License-Identifier: Apache-2.0

// Command writer creates the embedded store ipam.db, its journal, and the DEL queue del in the directory
// that it is given. The store gets an address of every kind of owner. To record a release, it is compiled
// with the library of that release. So it uses only exported names, and writes
// every file through them. Extend it when a release can store something new.
//
// The calls in outputs_test.go and journal_test.go name its pools, pods and addresses.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/vmipam"
)

// The journal records the cause in the context of each change.
var (
	ctx    = journal.WithCause(context.Background(), journal.ByADD)
	delCtx = journal.WithCause(context.Background(), journal.ByDEL)
)

// yesterday is the library's clock. Cooldowns and the records of strangers have expired when the release
// is recorded, so the recorded outputs do not change as time passes.
type yesterday struct{}

func (yesterday) Now() time.Time                    { return time.Now().Add(-24 * time.Hour) }
func (y yesterday) Since(t time.Time) time.Duration { return y.Now().Sub(t) }

func main() {
	log.SetFlags(log.Lshortfile)
	path := filepath.Join(os.Args[1], "ipam.db")
	check(boltstore.Create(ctx, path))
	store, err := boltstore.OpenStore(ctx, path, boltstore.Options{}, kv.Options{})
	check(err)
	history := journal.NewRecorder(journal.OfStore(path), slog.New(slog.DiscardHandler))
	lib := ipam.New(store, ipam.Options{Clock: yesterday{}, Changed: history.Changed})

	// A journal has a gap after a time in which it could not be written.
	check(journal.OfStore(path).Append(journal.Entry{Time: time.Now().UTC(), Event: journal.Gap, Since: time.Now().UTC().Add(-time.Minute)}))

	configure(lib, store)
	addPods(lib)
	addStickyPods(lib)
	addVMs(lib, vmipam.New(lib, store, nil))
	addServices(lib)
	addTunnels(lib)
	addRanges(lib, store)
	addStranger(lib)
	addDevice(lib)
	addWidenedPool(lib, store, history)
	addNodeSubnets(lib, store)
	addRangesOnly(lib, store)
	addHosts(store)
	for _, space := range []string{"blue", "red"} {
		s := store.Spaces.Open(space)
		addSpace(ipam.New(s, ipam.Options{Clock: yesterday{}, Changed: history.ChangedIn(space)}), s, space)
	}
	history.Refused(ctx, "node-a", agentapi.AddRequest{
		Attachment: agentapi.Attachment{Network: "green", ContainerID: "aaaa99", IfName: "net1"},
		Pod:        agentapi.Pod{Namespace: "shop", Name: "refused", UID: "uid-refused"},
		Pools4:     []string{"green"}, AddressSpace: "green",
	}, errors.New("address space green has no pool"))

	web := newPod("web-0", 1)
	check(delqueue.New(filepath.Join(os.Args[1], "del"), "node-a", slog.Default()).Put(agentapi.DelRequest{
		Attachment: agentapi.Attachment{Network: web.Network, ContainerID: web.ContainerID, IfName: web.IfName},
		Pod:        agentapi.Pod{Namespace: web.Namespace, Name: web.Pod, UID: web.PodUID},
		Netns:      "/run/netns/web-0",
	}, errors.New("the store is unreachable")))
}

func check(err error) {
	if err != nil {
		_ = log.Output(2, err.Error())
		os.Exit(1)
	}
}

func configure(lib *ipam.Client, store datastore.Store) {
	cidr := netip.MustParsePrefix
	for name, spec := range map[string]pool.Spec{
		"pods-v4": {CIDR: cidr("10.64.0.0/16"), Gateway: pool.Gateway{Addr: netip.MustParseAddr("10.64.0.1")}, VXLANMode: "CrossSubnet", NATOutgoing: true},
		"pods-v6": {CIDR: cidr("fd00:64::/112"), BlockSize: 124, Gateway: pool.Gateway{First: true}},
		"chosen": {
			CIDR: cidr("10.65.0.0/24"), BlockSize: 28, AssignmentMode: pool.Manual, IPIPMode: "Always",
			NodeSelector: "zone in (a, b)", NamespaceSelector: "team == shop", AllowedUses: []pool.Use{pool.UseWorkload},
		},
		"closed":   {CIDR: cidr("10.66.0.0/24"), Disabled: true},
		"bridges":  {CIDR: cidr("10.67.0.0/16"), BlockSize: 24, AssignmentMode: pool.Manual, Gateway: pool.Gateway{Second: true}},
		"services": {CIDR: cidr("192.0.2.0/28"), BlockSize: 28, AllowedUses: []pool.Use{pool.UseLoadBalancer}},
	} {
		createPool(store, name, spec)
	}
	_, err := store.Reservations.Create(ctx, "ends", pool.Reservation{Name: "ends", CIDRs: []netip.Prefix{cidr("10.64.0.0/30"), cidr("fd00:64::/128")}})
	check(err)
	check(lib.SetConfig(ctx, datastore.Config{
		AutoAllocateBlocks: true, MaxBlocksPerHost: 7, KubeVirtVMAddressPersistence: true,
		IPCooldown: 20 * time.Minute, LeakGracePeriod: 25 * time.Minute,
		NodeNetwork: datastore.NetworkEnabled, VXLANVNI: 42, VXLANPort: 8472, WireGuard: datastore.WireGuardPreferred, WireGuardPort: 51821,
	}))
}

func createPool(store datastore.Store, name string, spec pool.Spec) {
	_, err := store.Pools.Create(ctx, name, pool.Pool{Name: name, Spec: spec.WithDefaults()})
	check(err)
}

func newPod(name string, n int) block.Owner {
	return block.Owner{
		Network: "pods", IfName: "eth0", Namespace: "shop", Pod: name,
		PodUID: fmt.Sprintf("11111111-2222-3333-4444-5555555555%02d", n), ContainerID: fmt.Sprintf("aaaa%02d", n),
	}
}

// newRequest asks for the static addresses, or else for one address of each family.
func newRequest(pod block.Owner, node string, static ...string) ipam.AttachRequest {
	r := ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{Num4: 1, Num6: 1, Owner: pod, Host: pool.Node{Name: node}}}
	for _, addr := range static {
		r.Addrs = append(r.Addrs, netip.MustParseAddr(addr))
	}
	return r
}

func attach(lib *ipam.Client, r ipam.AttachRequest) {
	_, err := lib.Attach(ctx, r)
	check(err)
}

func detach(lib *ipam.Client, pod block.Owner) {
	_, err := lib.Detach(delCtx, ipam.DetachRequest{Attachment: pod.Attachment()})
	check(err)
}

func addPods(lib *ipam.Client) {
	attach(lib, newRequest(newPod("web-0", 1), "node-a", "10.64.251.192", "fd00:64::3ef1"))
	attach(lib, newRequest(newPod("web-1", 2), "node-a"))
	detach(lib, newPod("web-1", 2)) // its addresses are cooling
	attach(lib, newRequest(newPod("cache-0", 3), "node-a", "10.64.7.7"))
	attach(lib, newRequest(newPod("borrower", 4), "node-b", "10.64.7.20"))
}

// addStickyPods leaves a running pod and a retained address for a StatefulSet, and the same for IPAMClaims.
func addStickyPods(lib *ipam.Client) {
	for i, keeper := range []block.Keeper{
		block.NewKeeper(block.StatefulSetKind, "db"), block.NewKeeper(block.StatefulSetKind, "db"),
		block.NewKeeper(block.ClaimKind, "camera"), block.NewKeeper(block.ClaimKind, "printer"),
	} {
		pod := newPod(fmt.Sprint(keeper.Name(), "-", i), 10+i)
		pod.Keeper = keeper
		if !keeper.IsClaim() {
			pod.Retention = []block.Retention{block.ReleaseWhenScaled, block.RetainWhenScaled}[i]
		}
		r := newRequest(pod, "node-b")
		r.Pools4, r.Sticky = []string{"pods-v4"}, &ipam.Sticky{}
		attach(lib, r)
		if i%2 == 1 {
			detach(lib, pod)
		}
	}
}

// runningVM is a cluster with one VM, whose pods are all alive.
type runningVM struct{ instance vmipam.Instance }

func (k runningVM) Instance(context.Context, string, string) (vmipam.Instance, error) {
	return k.instance, nil
}

func (runningVM) HolderState(context.Context, block.Owner) (vmipam.HolderState, error) {
	return vmipam.Alive, nil
}

func addVMs(lib *ipam.Client, vms *vmipam.Client) {
	launch := func(vm string, pod block.Owner, node, migration string) {
		cluster := runningVM{vmipam.Instance{Namespace: "shop", Name: vm, UID: "vmi-" + vm, VMUID: "vm-" + vm, Node: "node-b"}}
		launcher := vmipam.Launcher{VMI: vm, VMIUID: "vmi-" + vm, MigrationUID: migration, Interfaces: []string{pod.IfName}}
		_, err := vms.Attach(ctx, cluster, launcher, newRequest(pod, node).ToRequest(), nil)
		check(err)
	}
	launch("runs", newPod("virt-launcher-runs-a", 20), "node-b", "")

	stopped := newPod("virt-launcher-stopped-a", 21)
	launch("stopped", stopped, "node-b", "")
	detach(lib, stopped)

	launch("migrates", newPod("virt-launcher-migrates-a", 22), "node-b", "")
	launch("migrates", newPod("virt-launcher-migrates-b", 23), "node-c", "migration-1")

	claimant := newPod("virt-launcher-claims-a", 24)
	claimant.Keeper = block.NewKeeper(block.ClaimKind, "claims.pods")
	launch("claims", claimant, "node-b", "")
}

func addServices(lib *ipam.Client) {
	for addr, owner := range map[string]block.Owner{
		"192.0.2.5": {Namespace: "shop", Service: "web", ServiceUID: "service-web"},
		"192.0.2.6": {Namespace: "shop", SharingKey: "dns"},
	} {
		booking := ipam.Booking{Addr: netip.MustParseAddr(addr), Handle: ipam.ServiceHandle(owner), Type: block.LoadBalancer, Owner: owner, New: true}
		check(errors.Join(lib.BookVirtual(ctx, "load-balancer", []ipam.Booking{booking})...))
	}
}

func addTunnels(lib *ipam.Client) {
	node := tunnel.NodeFacts{Name: "node-b", UID: "uid-node-b"}
	for _, encap := range tunnel.Encaps() {
		for t := range encap.Types().All {
			r := ipam.AutoAssignRequest{
				Num4: 1, Use: pool.UseTunnel, Host: pool.Node{Name: node.Name},
				Type: t.AddressType(), Handle: ipam.TunnelHandle(t.AddressType(), node.Name), Owner: node.AddressOwner(t),
			}
			if t.Family == pool.V6 {
				r.Num4, r.Num6 = 0, 1
			}
			_, err := lib.Assign(journal.WithCause(context.Background(), journal.ByTunnel), ipam.AssignRequest{AutoAssignRequest: r})
			check(err)
		}
	}
}

// newLANRequest asks for one IPv4 address of a pool or range, on a second network.
func newLANRequest(pod block.Owner, network, poolName string, static ...string) ipam.AttachRequest {
	pod.Network, pod.IfName = network, "net1"
	r := newRequest(pod, "node-b", static...)
	r.Num6, r.Pools4, r.Segment = 0, []string{poolName}, true
	return r
}

// addRanges sets every field of a range, and writes intervals in all three forms.
func addRanges(lib *ipam.Client, store datastore.Store) {
	createPool(store, "lan", pool.Spec{
		CIDR: netip.MustParsePrefix("10.68.0.0/24"), Gateway: pool.Gateway{Addr: netip.MustParseAddr("10.68.0.1")}, AssignmentMode: pool.Manual,
		Ranges: []pool.AddressRange{
			{Addresses: []pool.Interval{"10.68.0.100-10.68.0.199"}},
			{Name: "db", Addresses: []pool.Interval{"10.68.0.20", "10.68.0.30"}},
			{
				Name: "team", Addresses: []pool.Interval{"10.68.0.40-10.68.0.50"}, AssignmentMode: pool.Automatic,
				NamespaceSelector: "team=a", PodSelector: "app=web",
			},
			{Name: "vips", Addresses: []pool.Interval{"10.68.0.240/29"}, AllowedUses: []pool.Use{pool.UseLoadBalancer}, ServiceSelector: "public"},
		},
	})
	attach(lib, newLANRequest(newPod("in-range", 30), "lan", "lan/db"))
}

// addStranger plays a pod with ipam.probe, for whose first address a printer answers.
func addStranger(lib *ipam.Client) {
	r := newLANRequest(newPod("prober", 31), "lan", "lan", "10.68.0.100")
	attach(lib, r)
	check(lib.RecordOtherMachines(ctx, ipam.OtherMachineReport{
		Attachment: r.Owner.Attachment(), Node: r.Host.Name, MACs: map[netip.Addr]string{r.Addrs[0]: "02:00:00:00:00:01"},
	}))
	r.Addrs = nil
	attach(lib, r)
}

// addDevice makes the request of the agent's webhook for DRANET.
func addDevice(lib *ipam.Client) {
	device := newPod("trainer", 32)
	device.Network, device.IfName, device.ContainerID, device.Claim = "allod.io/lan", "0000:8a:00.0", "", "trainer-nic"
	_, err := lib.Assign(journal.WithCause(context.Background(), journal.ByPrepare), ipam.AssignRequest{AutoAssignRequest: ipam.AutoAssignRequest{
		Type: block.DRA, Handle: block.HandleID("dra.uid-trainer-nic." + device.PodUID), Owner: device,
		Num4: 1, Pools4: []string{"lan"}, Host: pool.Node{Name: "node-b"}, Segment: true,
	}})
	check(err)
}

// addWidenedPool leaves a pod in the old part of a pool, and one in the new part. The address of the latter had
// another owner before, whom only the journal remembers.
func addWidenedPool(lib *ipam.Client, store datastore.Store, history *journal.Recorder) {
	createPool(store, "widened", pool.Spec{CIDR: netip.MustParsePrefix("10.69.0.0/25"), AssignmentMode: pool.Manual})
	attach(lib, newLANRequest(newPod("early", 33), "widened", "widened"))
	p, err := store.Pools.Get(ctx, "widened")
	check(err)
	p.Value.Spec.CIDR = netip.MustParsePrefix("10.69.0.0/24")
	_, err = store.Pools.Update(ctx, p)
	check(err)

	former := newLANRequest(newPod("former-tenant", 34), "widened", "widened", "10.69.0.130")
	attach(lib, former)
	detach(lib, former.Owner)
	today := ipam.New(store, ipam.Options{Changed: history.Changed}) // For this client the cooldown is over.
	attach(today, newLANRequest(newPod("late", 35), "widened", "widened", "10.69.0.130"))
}

// addNodeSubnets leaves a pod in the subnet of its node.
func addNodeSubnets(lib *ipam.Client, store datastore.Store) {
	createPool(store, "subnets", pool.Spec{CIDR: netip.MustParsePrefix("10.78.0.0/24"), AssignmentMode: pool.Manual, NodeSubnets: true})
	r := newLANRequest(newPod("in-subnet", 37), "subnets", "subnets")
	r.Segment = false
	attach(lib, r)
}

// addRangesOnly leaves a pod in a pool that gives no address outside its ranges.
func addRangesOnly(lib *ipam.Client, store datastore.Store) {
	createPool(store, "office", pool.Spec{
		CIDR: netip.MustParsePrefix("10.79.0.0/24"), AssignmentMode: pool.Manual, RangesOnly: true,
		Ranges: []pool.AddressRange{{Addresses: []pool.Interval{"10.79.0.100-10.79.0.199"}}},
	})
	attach(lib, newLANRequest(newPod("in-office", 38), "office", "office"))
}

// addHosts reserves addresses for MAC addresses, with and without a name.
func addHosts(store datastore.Store) {
	addr := netip.MustParseAddr
	_, err := store.Reservations.Create(ctx, "vms", pool.Reservation{Name: "vms", Hosts: []pool.MACReservation{
		{Name: "db", MAC: "02:00:00:00:10:21", Addrs: []netip.Addr{addr("10.64.200.21"), addr("fd00:64::21")}},
		{MAC: "02:00:00:00:10:22", Addrs: []netip.Addr{addr("10.64.200.22")}},
	}})
	check(err)
}

// addSpace fills an address space. Every space gets the same addresses. A VM is the owner that has a handle record.
func addSpace(lib *ipam.Client, store datastore.Store, space string) {
	createPool(store, space, pool.Spec{
		CIDR: netip.MustParsePrefix("10.73.0.0/24"), AddressSpace: space, AssignmentMode: pool.Manual, AllowedUses: []pool.Use{pool.UseWorkload},
	})
	_, err := store.Reservations.Create(ctx, space, pool.Reservation{Name: space, AddressSpace: space, CIDRs: []netip.Prefix{netip.MustParsePrefix("10.73.0.0/29")}})
	check(err)
	attach(lib, newLANRequest(newPod("tenant", 40), space, space, "10.73.0.8"))

	r := newLANRequest(newPod("virt-launcher-tenant-a", 41), space, space)
	cluster := runningVM{vmipam.Instance{Namespace: "shop", Name: "tenant", UID: "vmi-tenant", VMUID: "vm-tenant", Node: "node-b"}}
	_, err = vmipam.New(lib, store, nil).Attach(ctx, cluster, vmipam.Launcher{VMI: "tenant", VMIUID: "vmi-tenant", Interfaces: []string{r.Owner.IfName}}, r.ToRequest(), nil)
	check(err)
}
