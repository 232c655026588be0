// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"fmt"
	"hash/maphash"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// BenchmarkScan measures one pass over a cluster at rest, in which every 1,000th owner is gone. It
// also reports the memory of State for each allocation, blocks and claims included.
func BenchmarkScan(b *testing.B) {
	for _, n := range []int{150_000, 1_000_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			before := heap()
			s, lookup := large(n)
			each := float64(heap()-before-lookup.bytes) / float64(n)
			now := time.Now()
			s.Scan(lookup, now)
			b.ReportAllocs()
			for b.Loop() {
				now = now.Add(time.Minute)
				if plan, seen := s.Scan(lookup, now); len(seen.Suspects) != n/1000 || len(plan.Claims) != 0 {
					b.Fatalf("%d suspects, %d claims", len(seen.Suspects), len(plan.Claims))
				}
			}
			b.ReportMetric(each, "heapB/allocation")
			runtime.KeepAlive(s)
		})
	}
}

// BenchmarkUnrecordedReports measures one search among 150,000 reports, of which every 1,000th lacks its record.
func BenchmarkUnrecordedReports(b *testing.B) {
	const n = 150_000
	s, _ := large(n)
	lookup := reporting{current: true}
	for cidr, r := range s.blocks.Items {
		for i := range r.held {
			addr := cidr.Addr().As4()
			addr[3] += r.held[i].ordinal
			h := r.held[i].holder(netip.AddrFrom4(addr))
			h.Network, h.ContainerID, h.PodUID = "", "", strings.Clone(h.PodUID)
			if len(lookup.holders)%1000 == 0 {
				h.PodUID += "-next"
			}
			lookup.holders = append(lookup.holders, h)
		}
	}
	rand.New(rand.NewPCG(1, 2)).Shuffle(len(lookup.holders), reflect.Swapper(lookup.holders)) // Pods are cached in no order.
	pools := []pool.Pool{s.pools.Items["default-v4"]}
	pools[0].Status.Finalizer = true
	b.ReportAllocs()
	for b.Loop() {
		if reports, _ := s.listUnrecordedReports(lookup, pools); len(reports) != n/1000 {
			b.Fatalf("%d reports", len(reports))
		}
	}
}

func heap() uint64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// pods stores pods as package ownerlookup does: found by a hash of the name, with the UID in a
// separate record. So a look-up spends most of its time waiting for memory, as in the real package.
type pods struct {
	known map[uint64]*podRecord
	bytes uint64
}

type podRecord struct {
	uid string
	_   [80]byte // its node and addresses
}

var podSeed = maphash.MakeSeed()

func podKey(namespace, name string) uint64 {
	return maphash.Comparable(podSeed, [2]string{namespace, name})
}

func (p pods) Node(string) owner.Presence { return owner.Present }

func (p pods) Owners(of ...owner.Holder) []owner.Presence {
	keys, records, is := make([]uint64, len(of)), make([]*podRecord, len(of)), make([]owner.Presence, len(of))
	for i := range of {
		keys[i] = podKey(of[i].Namespace, of[i].Pod)
	}
	for i, k := range keys {
		records[i] = p.known[k]
	}
	for i, r := range records {
		is[i] = presence(r != nil && r.uid == of[i].PodUID)
	}
	return is
}

// large returns a State with n allocations: blocks of 64, half full, each of a node with up
// to 250 pods.
func large(n int) (*State, pods) {
	rnd := rand.New(rand.NewPCG(1, 2))
	id := func(bytes int) string {
		raw := make([]byte, bytes)
		for i := range raw {
			raw[i] = byte(rnd.Uint32())
		}
		return fmt.Sprintf("%x", raw)
	}
	s := NewState()
	s.ApplyPool(datastore.Change[string, pool.Pool]{Kind: datastore.Put, Entry: datastore.Entry[string, pool.Pool]{
		Key: "default-v4", Value: pool.Pool{Name: "default-v4", Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/8"), BlockSize: 26}},
	}})
	var owners []block.Owner
	const half = 32
	for i := range n / half {
		node := fmt.Sprintf("ip-10-%d-%d-%d.eu-central-1.compute.internal", i/8>>16, i/8>>8&255, i/8&255)
		cidr := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(i >> 10), byte(i >> 2), byte(i << 6)}), 26)
		blk, err := block.New(cidr, block.Host(node), uint64(epoch.UnixNano()), epoch)
		if err != nil {
			panic(err)
		}
		for j := range half {
			uid := fmt.Sprintf("%s-%s-%s-%s-%s", id(4), id(2), id(2), id(2), id(6))
			o := block.Owner{
				Network: "k8s-pod-network", Namespace: fmt.Sprintf("team-%d", i%300), Pod: fmt.Sprintf("checkout-%s-%s", id(5), id(2)+fmt.Sprint(j%10)),
				PodUID: uid, ContainerID: id(32), IfName: "eth0", Node: node,
			}
			owners = append(owners, o)
			blk, _ = blk.Allocate(block.Request{N: 1, Handle: handleOf(o), Type: block.Workload, Owner: o, Now: epoch})
		}
		wire := block.Encode(blk.Relabel("default-v4", nil))
		if blk, err = block.Decode(wire); err != nil {
			panic(err)
		}
		s.ApplyBlock(datastore.Change[netip.Prefix, block.Block]{Kind: datastore.Put, Entry: datastore.Entry[netip.Prefix, block.Block]{Key: cidr, Value: blk, UID: owners[len(owners)-1].PodUID}})
		s.ApplyAffinity(datastore.Change[datastore.AffinityKey, datastore.Affinity]{Kind: datastore.Put, Entry: datastore.Entry[datastore.AffinityKey, datastore.Affinity]{
			Key: datastore.AffinityKey{Owner: block.Host(node), CIDR: cidr}, Value: datastore.Affinity{State: datastore.Confirmed, Pool: "default-v4", BlockSeq: blk.Seq},
		}})
	}
	before := heap()
	lookup := pods{known: make(map[uint64]*podRecord, n)}
	for i, o := range owners {
		if i%1000 != 0 {
			lookup.known[podKey(o.Namespace, o.Pod)] = &podRecord{uid: o.PodUID}
		}
	}
	lookup.bytes = heap() - before + uint64(n)*48 // with the UIDs, which the records keep
	runtime.KeepAlive(owners)
	return s, lookup
}
