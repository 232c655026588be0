// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// This file passes a request for a LAN pool to the pod's network on that LAN. The library would refuse it on an interface that
// its node routes; see [pool.Routing].

// poolKeys are the plain keys that name pools.
var poolKeys = []string{annotation.IPv4PoolsKey, annotation.IPv6PoolsKey}

// lanPools are the LAN pools that the annotations of a pod name.
type lanPools struct {
	rule    pool.LANs
	byName  map[string]pool.Pool // by the address, or by the reference to the pool, as an annotation has it
	unknown []string             // the references that name no pool
}

// readLANPools looks for LAN pools among the addresses and references to pools. space is that of the interface that gets
// whatever is not of a LAN.
func (rd Reader) readLANPools(ctx context.Context, pod kube.Meta, space string, addrs []netip.Addr, references []string) (lans lanPools, _ error) {
	if rd.ListPools == nil || len(addrs)+len(references) == 0 {
		return lans, nil
	}
	var matched map[string][]pool.Pool
	for _, mayBeStale := range []bool{true, false} { // the library would find a pool that the cache still lacks
		pools, err := rd.ListPools(ctx, datastore.Query{MayBeStale: mayBeStale})
		if err != nil {
			return lans, err
		}
		lans.rule = pool.FindLANs(pools)
		if matched = matchPools(pools, addrs, references); len(matched) > 0 {
			break
		}
	}
	lans.unknown = slices.DeleteFunc(slices.Clone(references), func(reference string) bool { return len(matched[reference]) > 0 })
	lans.byName = map[string]pool.Pool{}
	for name, pools := range matched {
		if pools = lans.selectMeant(pools, space); len(pools) == 0 {
			continue
		}
		lans.byName[name] = pools[0]
		if len(pools) == 1 {
			continue
		}
		networks, err := ReadNetworks(ctx, rd.Live, pod) // Of LANs that overlap, the pod means one that it joins.
		if err != nil {
			return lans, err
		}
		if joined := slices.IndexFunc(pools, func(p pool.Pool) bool { return JoinsLAN(networks, p) }); joined >= 0 {
			lans.byName[name] = pools[joined]
		}
	}
	return lans, nil
}

// matchPools returns the pools of each address and of each reference that has any. Pools of different address spaces
// may overlap.
func matchPools(pools []pool.Pool, addrs []netip.Addr, references []string) map[string][]pool.Pool {
	matched := map[string][]pool.Pool{}
	for _, p := range pools {
		for _, addr := range addrs {
			if p.Spec.CIDR.Contains(addr) {
				matched[addr.String()] = append(matched[addr.String()], p)
			}
		}
	}
	for _, reference := range references {
		if meant := pool.FindMeant(pools, reference); len(meant) > 0 {
			matched[reference] = meant
		}
	}
	return matched
}

// selectMeant returns the LAN pools among those that one name matches. It returns none if the name means another pool of this
// address space. A pool that waits for the addresses of an active one, as in a rename, does not decide that.
func (l lanPools) selectMeant(pools []pool.Pool, space string) []pool.Pool {
	isOwn := func(p pool.Pool) bool { return p.Spec.AddressSpace == space }
	hasActive := slices.ContainsFunc(pools, func(p pool.Pool) bool { return isOwn(p) && p.Status.Finalizer })
	if slices.ContainsFunc(pools, func(p pool.Pool) bool { return isOwn(p) && p.Status.Finalizer == hasActive && !l.rule.Has(p) }) {
		return nil
	}
	return slices.DeleteFunc(pools, func(p pool.Pool) bool { return !l.rule.Has(p) })
}

// JoinsLAN reports whether one of a pod's secondary networks can use the LAN pool p. networks is the result of [ReadNetworks].
func JoinsLAN(networks []agentapi.AddRequest, p pool.Pool) bool {
	return slices.ContainsFunc(networks, func(r agentapi.AddRequest) bool { return isOnLAN(r, p) })
}

// dropExcluded returns the pools without the LAN pools that the interface must not use.
func (r Request) dropExcluded(pools []pool.Pool) []pool.Pool {
	if !r.Routing.ByNode {
		return pools
	}
	lans := pool.FindLANs(pools)
	var kept []pool.Pool
	for _, p := range pools {
		if !r.Routing.Excludes(lans, p) {
			kept = append(kept, p)
		}
	}
	return kept
}

func (l lanPools) has(name string) bool {
	_, isLAN := l.byName[name]
	return isLAN
}

// keepOffLANs removes the LAN pools and their addresses from what a pod asks for on an interface that its node routes.
func (rd Reader) keepOffLANs(ctx context.Context, i podInterface, all annotatedRequest) (annotatedRequest, error) {
	lans, err := rd.readLANPools(ctx, i.pod, i.AddressSpace, slices.Concat(all.values.addrs.list, i.Addrs), all.asks.listPools())
	maps.DeleteFunc(lans.byName, func(_ string, p pool.Pool) bool { return lans.isNamedBy(i.AddRequest, p) })
	if err != nil || len(lans.byName) == 0 {
		return all, err
	}
	if err := rd.checkRequestsReachLAN(ctx, i, lans, all); err != nil {
		return all, err
	}
	rest := annotatedRequest{asks: all.asks.editPools(lans.removeFrom)}
	if rest.values, err = rest.asks.parseFor(i.Pod.Name, i.pod); err != nil {
		return all, badAnnotationError(i.Pod, err)
	}
	rest.values.addrs = all.values.addrs.selectItems(func(addr netip.Addr) bool { return !lans.has(addr.String()) })
	for _, name := range slices.Sorted(maps.Keys(lans.byName)) {
		rest.leftToLANs = append(rest.leftToLANs, lans.byName[name])
	}
	return rest, nil
}

// isNamedBy reports whether the configuration of the routed interface r names the LAN pool p, or its address space.
func (l lanPools) isNamedBy(r agentapi.AddRequest, p pool.Pool) bool {
	return r.AddressSpace == p.Spec.AddressSpace && !serve.RoutingOf(r).Excludes(l.rule, p)
}

// removeFrom returns the references of one annotation without the LAN pools. An unknown name beside one goes with it, because
// during a rename it may be that pool's other name. Any other unknown name stays, so that a typo fails the ADD.
func (l lanPools) removeFrom(references []string) []string {
	if !slices.ContainsFunc(references, l.has) {
		return references
	}
	return slices.DeleteFunc(references, func(reference string) bool { return l.has(reference) || slices.Contains(l.unknown, reference) })
}

// lanRequest is an address or a reference to a pool that a pod itself asks for.
type lanRequest struct {
	name, by string
	isPlain  bool // otherwise it is for this interface alone
}

// checkRequestsReachLAN returns an error if the pod itself asks for a LAN pool, and none of its interfaces will get that.
// The request of a namespace may come to nothing, because its pods without that network must still start.
func (rd Reader) checkRequestsReachLAN(ctx context.Context, i podInterface, lans lanPools, all annotatedRequest) error {
	var requests []lanRequest
	for _, addr := range i.Addrs {
		requests = append(requests, lanRequest{addr.String(), "the static IPs of the runtime", false})
	}
	ofPod := all.asks[0]
	for _, addr := range all.values.addrs.list {
		requests = append(requests, lanRequest{addr.String(), all.values.addrs.by, ofPod.entry == ""})
	}
	for _, key := range poolKeys {
		for _, reference := range ofPod.listPoolsOf(key) {
			requests = append(requests, lanRequest{reference, ofPod.describeKey(key), ofPod.entry == ""})
		}
	}
	if requests = slices.DeleteFunc(requests, func(r lanRequest) bool { return !lans.has(r.name) }); len(requests) == 0 {
		return nil
	}
	networks, err := ReadNetworks(ctx, rd.Live, i.pod)
	if err != nil {
		return err
	}
	for _, r := range requests {
		if err := r.checkReachesLAN(i, networks, lans.byName[r.name]); err != nil {
			return badAnnotationError(i.Pod, fmt.Errorf("%s: %s belongs to the LAN pool %s, and %w; if the pool is for the pod network, set its spec.podNetwork to true",
				r.by, r.name, lans.byName[r.name].Name, err))
		}
	}
	return nil
}

// checkReachesLAN returns an error unless one of the pod's networks takes r, which names the LAN pool p.
func (r lanRequest) checkReachesLAN(i podInterface, networks []agentapi.AddRequest, p pool.Pool) error {
	if !r.isPlain {
		return fmt.Errorf("on interface %s the node would answer for that LAN's router; request it for the LAN's network instead", i.IfName)
	}
	entries, _ := parseNetworkEntries("pod", i.pod.Annotations) // sourcesOf has reported the errors
	advice := "add that network to the annotation " + multus.NetworksKey + ", or remove the request"
	for _, n := range networks {
		if !isOnLAN(n, p) {
			continue
		}
		if _, hasEntry := entries.find(n.Attachment); !hasEntry {
			return nil
		}
		advice = fmt.Sprintf("move the request into the entry %q of %s, which replaces all other annotations there", n.Network, annotation.NetworksKey)
	}
	return fmt.Errorf("no network of the pod on that LAN takes the request; %s", advice)
}

// isOnLAN reports whether the node does not route the network of r, and that names p or no pool of its family.
func isOnLAN(r agentapi.AddRequest, p pool.Pool) bool {
	r.Addrs = nil
	return !serve.RoutingOf(r).ByNode && IsInPoolsOf(serve.RequestOf(r), p.Spec.CIDR.Addr(), []pool.Pool{p})
}

// takeLANPart gives a secondary interface that its node does not route those plain requests that keepOffLANs has taken from the first
// interface. all is what the annotations ask for, and own is what is left of that for a secondary interface.
func (rd Reader) takeLANPart(ctx context.Context, i podInterface, all, own annotatedRequest) (annotatedRequest, error) {
	plain := slices.DeleteFunc(slices.Clone(all.asks), func(s source) bool { return s.entry != "" })
	lans, err := rd.readLANPools(ctx, i.pod, "", all.values.addrs.list, plain.listPools())
	maps.DeleteFunc(lans.byName, func(_ string, p pool.Pool) bool { return !isOnLAN(i.AddRequest, p) })
	if err != nil || len(lans.byName) == 0 {
		return own, err
	}
	first, err := ReadNetworks(ctx, rd.Live, kube.Meta{Networks: i.pod.FirstNetwork})
	if err != nil {
		return own, err
	}
	for _, r := range first { // The pod has chosen the network of its first interface, which may keep the request.
		maps.DeleteFunc(lans.byName, func(_ string, p pool.Pool) bool { return !serve.RoutingOf(r).ByNode || lans.isNamedBy(r, p) })
	}
	ofLAN, err := plain.editPools(func(references []string) []string { // An interface with its own addresses needs no pool.
		return slices.DeleteFunc(references, func(reference string) bool { return !lans.has(reference) || len(i.Addrs) > 0 })
	}).parse()
	if err != nil {
		return own, badAnnotationError(i.Pod, err)
	}
	if ofLAN.pools4.list != nil {
		own.values.pools4 = ofLAN.pools4
	}
	if ofLAN.pools6.list != nil {
		own.values.pools6 = ofLAN.pools6
	}
	if addrs := all.values.addrs.selectItems(func(addr netip.Addr) bool { return lans.has(addr.String()) }); addrs.list != nil {
		own.values.addrs, own.values.replicaIPs = addrs, all.values.replicaIPs
	}
	return own, nil
}

// listPoolsOf returns the references in one of poolKeys. An invalid value has none.
func (s source) listPoolsOf(key string) []string {
	value, exists := s.values[key]
	if !exists {
		return nil
	}
	references, _ := annotation.Strings(key, value)
	return references
}

// listPools returns the references to pools in all sources.
func (s sources) listPools() (references []string) {
	for _, src := range s {
		for _, key := range poolKeys {
			references = append(references, src.listPoolsOf(key)...)
		}
	}
	return references
}

// editPools returns s after an edit of each list of references. A key without any is removed, so that the next source counts.
func (s sources) editPools(edit func(references []string) []string) sources {
	out := slices.Clone(s)
	for n, src := range s {
		out[n].values = maps.Clone(src.values)
		for _, key := range poolKeys {
			delete(out[n].values, key)
			if references := edit(src.listPoolsOf(key)); len(references) > 0 {
				text, _ := json.Marshal(references) // strings always encode
				out[n].values[key] = string(text)
			}
		}
	}
	return out
}

// selectItems returns a with only the items that match, or the zero value if none does.
func (a asked[T]) selectItems(matches func(T) bool) asked[T] {
	if a.list = slices.DeleteFunc(slices.Clone(a.list), func(item T) bool { return !matches(item) }); len(a.list) == 0 {
		return asked[T]{}
	}
	return a
}
