// SPDX-License-Identifier: Apache-2.0

package direct

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/containers"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

func TestFindMismatches(t *testing.T) {
	addr, gateway := netip.MustParseAddr("10.0.0.5"), netip.MustParseAddr("10.0.0.1")
	guest := func(a netip.Addr, namespace uint64, ids ...string) containers.Interface {
		return containers.Interface{Addr: a, Name: "eth0", Namespace: namespace, Containers: ids}
	}
	host := func(a netip.Addr, ids ...string) containers.Interface {
		return containers.Interface{Addr: a, Name: "br0", Namespace: 1, OnHost: true, Containers: ids}
	}
	slotOf := func(a block.Attachment) block.Slot {
		return block.Slot{
			State: block.Allocated, Type: block.Workload, Handle: ipam.SandboxHandle(a.Network, a.ContainerID), Seq: 7,
			Active: block.Owner{Network: a.Network, ContainerID: a.ContainerID, IfName: a.IfName},
		}
	}
	type on = []containers.Interface
	c1, outside := slotOf(block.Attachment{Network: "net", ContainerID: "c1", IfName: "eth0"}), netip.MustParseAddr("192.0.2.1")
	const agrees, onlyReported = "agrees", ""
	for name, tt := range map[string]struct {
		slot       block.Slot
		interfaces on
		isOutdated bool
		want       string // the container ID to record
	}{
		"unrecorded":                        {interfaces: on{guest(addr, 2)}, want: "netns-2"},
		"outside the pools":                 {interfaces: on{guest(outside, 2), guest(outside, 3)}, want: agrees},
		"recorded":                          {slot: c1, interfaces: on{guest(addr, 2), host(outside, "c1")}, want: agrees},
		"its container runs elsewhere":      {slot: c1, interfaces: on{guest(addr, 2), guest(outside, 3, "c1")}, want: "netns-2"},
		"a backup, and an unknown holder":   {slot: c1, interfaces: on{guest(addr, 2)}, isOutdated: true, want: "netns-2"},
		"a backup, and the same holder":     {slot: c1, interfaces: on{guest(addr, 2, "c1")}, isOutdated: true, want: agrees},
		"recovered":                         {slot: slotOf(recoveredAttachment(2, "eth0")), interfaces: on{guest(addr, 2)}, want: agrees},
		"recovered for another namespace":   {slot: slotOf(recoveredAttachment(3, "eth0")), interfaces: on{guest(addr, 2)}, want: "netns-2"},
		"taken through the library":         {slot: block.Slot{State: block.Allocated, Type: block.Workload, Handle: "mine"}, interfaces: on{guest(addr, 2)}, isOutdated: true, want: agrees},
		"taken for a stranger":              {slot: block.Slot{State: block.Allocated, Type: block.Foreign, Handle: "foreign.10.0.0.5"}, interfaces: on{guest(addr, 2)}, want: "netns-2"},
		"in two containers":                 {slot: c1, interfaces: on{guest(addr, 2, "c1"), guest(addr, 3)}, want: "shared-10.0.0.5"},
		"in a container and on the host":    {slot: c1, interfaces: on{host(addr), guest(addr, 2)}, want: onlyReported},
		"allocated, and on the host":        {slot: c1, interfaces: on{host(addr)}, want: onlyReported},
		"a backup, and its other interface": {slot: slotOf(block.Attachment{Network: "net", ContainerID: "c1", IfName: "eth1"}), interfaces: on{guest(addr, 2, "c1")}, isOutdated: true, want: "netns-2"},
		"a renamed interface":               {slot: slotOf(block.Attachment{Network: "net", ContainerID: "c1", IfName: "eth1"}), interfaces: on{guest(addr, 2, "c1")}, want: agrees},
		"on two interfaces of a container":  {interfaces: on{guest(addr, 2), guest(addr, 2)}, want: "netns-2"},
		"recovered, and now in two":         {slot: slotOf(recoveredAttachment(2, "eth0")), interfaces: on{guest(addr, 2), guest(addr, 3)}, want: "shared-10.0.0.5"},
		"the gateway on each veth":          {interfaces: on{host(gateway), host(gateway)}, want: agrees},
		"the gateway in a router":           {interfaces: on{guest(gateway, 2)}, want: agrees},
		"the gateway twice":                 {interfaces: on{host(gateway), guest(gateway, 2)}, want: onlyReported},
	} {
		r := records{
			pools:     []pool.Pool{{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24"), Gateway: pool.Gateway{Addr: gateway}}.WithDefaults()}},
			allocated: map[netip.Addr]block.Slot{addr: tt.slot}, isOutdated: tt.isOutdated,
		}
		got := agrees
		if found := r.findMismatches(tt.interfaces); len(found) > 0 {
			got = found[0].owner.ContainerID
			if got != onlyReported && found[0].replaces != tt.slot.Seq {
				t.Errorf("%s: replaces sequence %d, want %d", name, found[0].replaces, tt.slot.Seq)
			}
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

// An interface does not tell its address space. Only a record that names it keeps its address out of the others (INV-1).
func TestFindMismatchesAmongSpaces(t *testing.T) {
	addr, pools := netip.MustParseAddr("10.0.0.5"), []pool.Pool{{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}.WithDefaults()}}
	recordOf := func(id, ifName string) map[netip.Addr]block.Slot {
		o := block.Owner{Network: "net", ContainerID: id, IfName: ifName}
		return map[netip.Addr]block.Slot{addr: {State: block.Allocated, Type: block.Workload, Handle: ipam.SandboxHandle("net", id), Active: o}}
	}
	recovered := map[netip.Addr]block.Slot{addr: {
		State: block.Allocated, Type: block.Workload, Handle: ipam.SandboxHandle(recoveredNetwork, "netns-2"),
		Active: block.Owner{Network: recoveredNetwork, ContainerID: "netns-2", IfName: "eth0"},
	}}
	c1 := containers.Interface{Addr: addr, Name: "eth0", Namespace: 2, Containers: []string{"c1"}}
	c2 := containers.Interface{Addr: addr, Name: "eth0", Namespace: 3, Containers: []string{"c2"}}
	host := containers.Interface{Addr: addr, Name: "eth0", Namespace: 1, OnHost: true, Containers: []string{"c1"}}
	type on = []containers.Interface
	for name, tt := range map[string]struct {
		own        map[netip.Addr]block.Slot
		other      records
		interfaces on
		want       []string // the container IDs to record in blue
	}{
		"no record":                     {nil, records{pools: pools}, on{c1}, []string{"netns-2"}},
		"recorded in red":               {nil, records{pools: pools, allocated: recordOf("c1", "eth0")}, on{c1}, nil},
		"red has another interface":     {nil, records{pools: pools, allocated: recordOf("c1", "eth1")}, on{c1}, []string{"netns-2"}},
		"red has another container":     {nil, records{pools: pools, allocated: recordOf("c2", "eth0")}, on{c1}, []string{"netns-2"}},
		"red has one of two":            {nil, records{pools: pools, allocated: recordOf("c1", "eth0")}, on{c1, c2}, []string{"netns-3"}},
		"the second may be in red":      {recordOf("c1", "eth0"), records{pools: pools}, on{c1, c2}, nil},
		"either of two may be in red":   {recovered, records{pools: pools}, on{c1, c2}, []string{"shared-10.0.0.5"}},
		"the second cannot be in red":   {recordOf("c1", "eth0"), records{}, on{c1, c2}, []string{"shared-10.0.0.5"}},
		"the host is in no other space": {recordOf("c1", "eth0"), records{}, on{host, c1}, nil},
	} {
		var got []string
		for _, m := range (records{space: "blue", pools: pools, allocated: tt.own, others: []records{tt.other}}).findMismatches(tt.interfaces) {
			if got = append(got, m.owner.ContainerID); m.AddressSpace != "blue" {
				t.Errorf("%s: the mismatch is in space %q", name, m.AddressSpace)
			}
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
	if IsRecordedFor(host, recordOf("c1", "eth0")[addr].Active) {
		t.Error("the host's interface counts as the container's, because a monitor on the host names it")
	}
}

// A container may still run in a disabled pool. A released address is no record of it (INV-1).
func TestReadRecords(t *testing.T) {
	store := memstore.New(memstore.Options{}).Store()
	_, err := store.Config.Create(t.Context(), datastore.DefaultConfig, datastore.Config{AutoAllocateBlocks: true, IPCooldown: 10 * time.Minute})
	must(t, err)
	for _, space := range []string{"", "blue", "red"} {
		spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/28"), AddressSpace: space, AssignmentMode: pool.Manual, AllowedUses: []pool.Use{pool.UseWorkload}}
		_, err := store.Spaces.Pools.Create(t.Context(), "lan"+space, pool.Pool{Name: "lan" + space, Spec: spec.WithDefaults()})
		must(t, err)
	}
	addIn := func(space string) *serve.Server {
		s := serverOn(t, store.Spaces)
		_, err := s.Add(t.Context(), agentapi.AddRequest{Attachment: attachment("c1"), Num4: 1, Pools4: []string{"lan" + space}, AddressSpace: space})
		must(t, err)
		return s
	}
	must(t, addIn("").Del(t.Context(), del("c1")))
	addIn("blue")
	e, err := store.Spaces.Pools.Get(t.Context(), "lanblue")
	must(t, err)
	e.Value.Spec.Disabled = true
	_, err = store.Spaces.Pools.Update(t.Context(), e)
	must(t, err)
	got, err := readRecords(t.Context(), store.Spaces)
	if err != nil || len(got) != 3 || len(got[0].allocated) != 0 || got[1].space != "blue" || len(got[1].allocated) != 1 || len(got[1].pools) != 1 {
		t.Errorf("got %+v, %v", got, err)
	}
	faulty := *store.Spaces
	faulty.Open = func(name string) datastore.Store {
		tables := store.Spaces.Open(name)
		if name == "blue" {
			tables.Blocks = unlistedBlocks{tables.Blocks}
		}
		return tables
	}
	if got, err := readRecords(t.Context(), &faulty); err == nil {
		t.Errorf("without the blocks of blue: got %+v", got)
	}
}

type unlistedBlocks struct {
	datastore.Table[netip.Prefix, block.Block]
}

func (unlistedBlocks) List(context.Context, datastore.Query) ([]datastore.Entry[netip.Prefix, block.Block], error) {
	return nil, memstore.ErrUnreachable
}

// A mismatch replaces only the record that the comparison has seen (INV-8).
func TestRecordMismatches(t *testing.T) {
	b := embeddedWith(t, "blue", "net", 1)
	was := listEmbedded(t, b, "blue")[0]
	owner := recoveredAttachment(2, "eth0")
	for _, seq := range []uint64{0, was.Seq + 1, was.Seq} {
		c := Comparison{Mismatches: []Mismatch{{Addr: was.Addr, AddressSpace: "blue", owner: owner, replaces: seq}, {Addr: was.Addr.Next(), AddressSpace: "blue"}}}
		err := b.db.Update(t.Context(), func(tx kv.Tx) error { return recordMismatches(t.Context(), tx, b.server.Node, c.Recorded()) })
		got := listEmbedded(t, b, "blue")
		if isSeen := seq == was.Seq; (err == nil) != isSeen || len(got) != 1 || (got[0].Active.Attachment() == owner) != isSeen || !ipam.SandboxOwns(got[0].Slot) {
			t.Errorf("in place of sequence %d of %d: %v, and the records are %+v", seq, was.Seq, err, got)
		}
	}
}

// The marker must follow every write, and only a successful comparison may clear a doubt (INV-1).
func TestGuardKeepsItsDoubt(t *testing.T) {
	g := embeddedWith(t, "", "net", 1).db.(*RecoveringDB)
	expect := func(after string, want doubt) {
		t.Helper()
		must(t, g.DB.View(t.Context(), func(tx kv.Tx) error {
			if got, _ := g.findDoubt(tx); got != want {
				t.Errorf("after %s the doubt is %d, want %d", after, got, want)
			}
			return nil
		}))
	}
	read := func(kv.Tx) error { return nil }
	must(t, g.View(t.Context(), read))
	expect("a read", noDoubt)
	backup, err := os.ReadFile(g.path)
	must(t, err)
	must(t, g.Update(t.Context(), func(tx kv.Tx) error { return tx.Put(kv.Handles, "h", []byte("{}")) }))
	must(t, os.WriteFile(g.path, backup, 0o600))
	expect("the loss of one write", rolledBack)
	if g.Update(t.Context(), func(kv.Tx) error { return errors.ErrUnsupported }) == nil {
		t.Error("a failed transaction has succeeded")
	}
	if _, err := g.Recover(t.Context(), func(kv.Tx) error { return errors.ErrUnsupported }); err == nil {
		t.Error("a failed change has succeeded")
	}
	_, err = g.Compare(t.Context())
	must(t, err)
	expect("failed transactions and a comparison that writes nothing", rolledBack)

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	inner := g.DB
	g.DB = cancellingDB{inner, cancel}
	if g.View(ctx, func(kv.Tx) error { t.Error("the store is read without a comparison"); return nil }) == nil {
		t.Error("the read has succeeded")
	}
	g.DB = inner
	expect("an unfinished comparison", rolledBack)

	ctx, cancel = context.WithCancel(t.Context())
	defer cancel()
	if _, err := g.Recover(ctx, func(kv.Tx) error { cancel(); return nil }); err == nil {
		t.Error("a change is kept without the comparison after it")
	}
}

// cancellingDB cancels a context at the start of each write.
type cancellingDB struct {
	kv.DB
	cancel context.CancelFunc
}

func (db cancellingDB) Update(ctx context.Context, fn func(kv.Tx) error) error {
	return db.DB.Update(ctx, func(tx kv.Tx) error { db.cancel(); return fn(tx) })
}

func TestGuardNoticesAnotherFile(t *testing.T) {
	dir := t.TempDir()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	addPools := func(db kv.DB, cidrs ...string) {
		for _, cidr := range cidrs {
			p := netip.MustParsePrefix(cidr)
			_, err := kv.New(db, kv.Options{}).Pools.Create(t.Context(), p.Addr().String(), pool.Pool{Spec: pool.Spec{CIDR: p}})
			must(err)
		}
	}
	path, otherPath := filepath.Join(dir, "ipam.db"), filepath.Join(dir, "other.db")
	must(boltstore.Create(t.Context(), path))
	must(boltstore.Create(t.Context(), otherPath))
	g := NewRecoveringDB(path, filepath.Join(dir, "host.lock"))
	g.isPlugin = true
	expect := func(after string, want doubt) {
		t.Helper()
		must(g.DB.View(t.Context(), func(tx kv.Tx) error {
			if got, _ := g.findDoubt(tx); got != want {
				t.Errorf("after %s the doubt is %d, want %d", after, got, want)
			}
			return nil
		}))
	}

	compare := func() {
		t.Helper()
		must(g.View(t.Context(), func(kv.Tx) error { return nil }))
		must(g.Update(t.Context(), func(tx kv.Tx) error {
			if got, _ := g.findDoubt(tx); got != noDoubt {
				t.Errorf("an ordinary write of the plugin has the doubt %d", got)
			}
			return nil
		}))
		// The change time of a file moves in ticks of the kernel's clock.
		for probe := filepath.Join(dir, "probe"); changeTime(probe) <= changeTime(path); {
			must(os.WriteFile(probe, []byte("x"), 0o600))
		}
	}
	command := NewRecoveringDB(path, filepath.Join(dir, "host.lock"))

	addPools(command, "198.18.5.0/24")
	expect("the boot", mayLackRecords)
	backup, err := os.ReadFile(path)
	must(err)
	addPools(g, "198.18.6.0/24")
	compare()
	addPools(g.DB, "198.18.1.0/24")
	expect("a write without a guard", mayLackRecords)
	compare()

	addPools(command, "198.18.10.0/24")
	expect("apply, which may not have seen the containers", mayLackRecords)
	compare()

	must(os.WriteFile(path, backup, 0o600))
	expect("a restore", rolledBack)
	addPools(command, "198.18.7.0/24", "198.18.8.0/24", "198.18.9.0/24")
	expect("a restore and the writes of a command", rolledBack)
	compare()

	copied, err := os.ReadFile(path)
	must(err)
	must(os.WriteFile(path, copied, 0o600))
	expect("a restore of the store together with its marker", mayLackRecords)

	addPools(boltstore.New(otherPath, boltstore.Options{}), "198.18.1.0/24", "198.18.2.0/24", "198.18.3.0/24", "198.18.4.0/24", "198.18.5.0/24", "198.18.6.0/24")
	must(os.Rename(otherPath, path))
	expect("a change to a store with a higher revision", rolledBack)
}

// Each space is compared with a view of the other spaces, and as an older copy if the store is one (INV-1).
func TestCompareSpaces(t *testing.T) {
	addr, pools := netip.MustParseAddr("10.0.0.5"), []pool.Pool{{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}.WithDefaults()}}
	owner := block.Owner{Network: "net", ContainerID: "c1", IfName: "eth0"}
	slot := block.Slot{State: block.Allocated, Type: block.Workload, Handle: ipam.SandboxHandle("net", "c1"), Active: owner}
	spaces := []records{{space: "blue", pools: pools, allocated: map[netip.Addr]block.Slot{addr: slot}}, {space: "red", pools: pools}}
	for name, tt := range map[string]struct {
		containers []string // of the one interface that has the address
		isOutdated bool
		want       []string // the spaces in which the address must be recorded
	}{
		"blue names the container":   {containers: []string{"c1"}},
		"the container is unknown":   {want: []string{"red"}},
		"the same, in an older copy": {isOutdated: true, want: []string{"blue", "red"}},
	} {
		evidence := containers.Evidence{
			Interfaces: []containers.Interface{{Addr: addr, Name: "eth0", Namespace: 2, Containers: tt.containers}},
			Unread:     os.ErrPermission,
		}
		c := compareSpaces(spaces, evidence, tt.isOutdated)
		var got []string
		for _, m := range c.Recorded() {
			got = append(got, m.AddressSpace)
		}
		if !slices.Equal(got, tt.want) || c.Unseen == nil {
			t.Errorf("%s: recorded in %q, want %q; unseen: %v", name, got, tt.want, c.Unseen)
		}
	}
}

// A recovered address is released only if every namespace was read, and none has it (INV-2, INV-3). The release
// names the record that was seen (INV-8).
func TestFindUnused(t *testing.T) {
	used, unused := ipam.Allocation{Addr: netip.MustParseAddr("10.0.0.5")}, ipam.Allocation{Addr: netip.MustParseAddr("10.0.0.6")}
	unused.Seq = 7
	seen := map[netip.Addr]string{used.Addr: "network namespace 2"}
	for name, tt := range map[string]struct {
		evidence containers.Evidence
		want     []ipam.Release
	}{
		"all were read":    {containers.Evidence{Addresses: seen}, []ipam.Release{unused.Release()}},
		"one was not read": {containers.Evidence{Addresses: seen, Unread: os.ErrPermission}, nil},
		"none was read":    {},
	} {
		if got := findUnused([]ipam.Allocation{used, unused}, tt.evidence); !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s: releases %+v, want %+v", name, got, tt.want)
		}
	}
}
