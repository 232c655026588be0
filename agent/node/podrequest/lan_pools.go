// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/kubeobjects/selection"
	"github.com/allod/allod/internal/rules/subnets"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/multus"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// This file keeps the addresses of LAN pools on their LAN. On the pod network the node would take the pool's gateway, and
// answer for the LAN's router.

// poolKeys are the plain keys that name pools.
var poolKeys = []string{annotation.IPv4PoolsKey, annotation.IPv6PoolsKey}

// isRoutedByNode reports whether the interface of r must get no address of a LAN pool, unless its configuration names it.
func isRoutedByNode(r agentapi.AddRequest) bool {
	return r.NeedGateway || (r.IfName == vmipam.FirstInterface && !r.Segment)
}

// lanPools are the LAN pools that the annotations of a pod name.
type lanPools struct {
	byName      map[string]pool.Pool // by the address, or by the reference to the pool, as an annotation has it
	definitions map[string]podnetwork.Network
}

// readLANPools looks for LAN pools among the addresses and references to pools. It lists the definitions of the networks
// only if one of them may be a LAN pool. space is that of the interface that gets whatever is not of a LAN.
func (rd Reader) readLANPools(ctx context.Context, pod kube.Meta, space string, addrs []netip.Addr, references []string) (lans lanPools, _ error) {
	if rd.ListPools == nil || len(addrs)+len(references) == 0 {
		return lans, nil
	}
	var matched map[string][]pool.Pool
	for _, mayBeStale := range []bool{true, false} { // the library would find a pool that the cache still lacks
		pools, err := rd.readPools(ctx, datastore.Query{MayBeStale: mayBeStale})
		if err != nil {
			return lans, err
		}
		if matched = matchPools(pools, addrs, references); len(matched) > 0 {
			break
		}
	}
	if dropOtherPools(matched, space, subnets.MayBeLANPool); len(matched) == 0 {
		return lans, nil
	}
	var err error
	if lans.definitions, err = rd.Live.ListDefinitions(ctx); apierrors.IsForbidden(err) { // the role is older than the program
		rd.Log.WarnContext(ctx, "a Manual pool is not checked for being a LAN pool", "err", err)
		return lanPools{}, nil
	}
	dropOtherPools(matched, space, func(p pool.Pool) bool { return podnetwork.IsLANPool(p, lans.definitions) })
	lans.byName = map[string]pool.Pool{}
	for name, pools := range matched { // Of LANs that overlap, the pod means one that it joins.
		joined := slices.IndexFunc(pools, func(p pool.Pool) bool { return JoinsLAN(pod, lans.definitions, p) })
		lans.byName[name] = pools[max(joined, 0)]
	}
	return lans, err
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
		for _, reference := range references {
			if p.Named([]string{reference}) {
				matched[reference] = append(matched[reference], p)
			}
		}
	}
	return matched
}

// dropOtherPools keeps only the pools of LANs in matched. A name that also matches another pool of this address space
// means that pool, and is dropped.
func dropOtherPools(matched map[string][]pool.Pool, space string, isOfLAN func(pool.Pool) bool) {
	for name, pools := range matched {
		isOfOwnNetwork := slices.ContainsFunc(pools, func(p pool.Pool) bool { return p.Spec.AddressSpace == space && !isOfLAN(p) })
		matched[name] = slices.DeleteFunc(pools, func(p pool.Pool) bool { return !isOfLAN(p) })
		if isOfOwnNetwork || len(matched[name]) == 0 {
			delete(matched, name)
		}
	}
}

// JoinsLAN reports whether one of the pod's secondary networks can use the LAN pool p.
func JoinsLAN(pod kube.Meta, definitions map[string]podnetwork.Network, p pool.Pool) bool {
	return slices.ContainsFunc(pod.Networks, func(selected selection.Network) bool {
		n := definitions[selected.Definition()]
		return n.IsServed() && canUseLANPool(n.Request, p)
	})
}

func (l lanPools) has(name string) bool {
	_, isLAN := l.byName[name]
	return isLAN
}

// keepOffLANs removes the LAN pools and their addresses from what a pod asks for on an interface that its node routes.
func (rd Reader) keepOffLANs(ctx context.Context, i podInterface, all annotatedRequest) (annotatedRequest, error) {
	lans, err := rd.readLANPools(ctx, i.pod, i.AddressSpace, slices.Concat(all.values.addrs.list, i.Addrs), all.asks.listPools())
	maps.DeleteFunc(lans.byName, func(_ string, p pool.Pool) bool { return podnetwork.NamesPool(i.AddRequest, p) })
	if err != nil || len(lans.byName) == 0 {
		return all, err
	}
	if err := lans.checkRequestsReachLAN(i, all); err != nil {
		return all, badAnnotationError(i.Pod, err)
	}
	rest := annotatedRequest{asks: all.asks.selectPools(func(reference string) bool { return !lans.has(reference) })}
	if rest.values, err = rest.asks.parseFor(i.Pod.Name, i.pod); err != nil {
		return all, badAnnotationError(i.Pod, err)
	}
	rest.values.addrs = all.values.addrs.selectItems(func(addr netip.Addr) bool { return !lans.has(addr.String()) })
	for _, name := range slices.Sorted(maps.Keys(lans.byName)) {
		rest.leftToLANs = append(rest.leftToLANs, lans.byName[name])
	}
	return rest, nil
}

// checkRequestsReachLAN returns an error if the pod itself asks for a LAN pool, and none of its interfaces will get that.
// The request of a namespace may come to nothing, because its pods without that network must still start.
func (l lanPools) checkRequestsReachLAN(i podInterface, all annotatedRequest) error {
	for _, addr := range i.Addrs {
		if err := l.checkReachesLAN(i, addr.String(), "the static IPs of the runtime", false); err != nil {
			return err
		}
	}
	ofPod := all.asks[0]
	for _, addr := range all.values.addrs.list {
		if err := l.checkReachesLAN(i, addr.String(), all.values.addrs.by, ofPod.entry == ""); err != nil {
			return err
		}
	}
	for _, key := range poolKeys {
		for _, reference := range ofPod.listPoolsOf(key) {
			if err := l.checkReachesLAN(i, reference, ofPod.describeKey(key), ofPod.entry == ""); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkReachesLAN is checkRequestsReachLAN for one address or reference. A request that is not plain is for i alone.
func (l lanPools) checkReachesLAN(i podInterface, name, by string, isPlain bool) error {
	p, isLAN := l.byName[name]
	if !isLAN {
		return nil
	}
	if !isPlain {
		return fmt.Errorf("%s: %s belongs to the LAN pool %s, and on interface %s the node would answer for that LAN's router; request it for the LAN's network instead",
			by, name, p.Name, i.IfName)
	}
	entries, _ := parseNetworkEntries("pod", i.pod.Annotations) // sourcesOf has reported the errors
	advice := "add that network to the annotation " + multus.NetworksKey + ", or remove the request"
	for _, selected := range i.pod.Networks {
		n := l.definitions[selected.Definition()]
		if !n.IsServed() || !canUseLANPool(n.Request, p) {
			continue
		}
		if _, hasEntry := entries.find(agentapi.Attachment{Network: n.Request.Network, IfName: selected.Interface}); !hasEntry {
			return nil
		}
		advice = fmt.Sprintf("move the request into the entry %q of %s, which replaces all other annotations there", n.Request.Network, annotation.NetworksKey)
	}
	return fmt.Errorf("%s: %s belongs to the LAN pool %s, and no network of the pod on that LAN takes the request; %s", by, name, p.Name, advice)
}

// canUseLANPool reports whether the network of r is on a shared segment, and names p or no pool of its family.
func canUseLANPool(r agentapi.AddRequest, p pool.Pool) bool {
	r.Num4, r.Num6 = 1, 1 // a static address needs no request for its family
	return podnetwork.IsOnSharedSegment(r) && measureFit(p.Spec.CIDR.Addr(), r, []pool.Pool{p}) > outsidePools
}

// takeLANPart gives a secondary interface on a shared segment those plain requests that keepOffLANs has taken from the first
// interface. all is what the annotations ask for, and own is what is left of that for a secondary interface.
func (rd Reader) takeLANPart(ctx context.Context, i podInterface, all, own annotatedRequest) (annotatedRequest, error) {
	plain := slices.DeleteFunc(slices.Clone(all.asks), func(s source) bool { return s.entry != "" })
	lans, err := rd.readLANPools(ctx, i.pod, "", all.values.addrs.list, plain.listPools())
	if err != nil {
		return own, err
	}
	maps.DeleteFunc(lans.byName, func(_ string, p pool.Pool) bool { return lans.staysOnFirstInterface(i.pod.FirstNetwork, p) })
	if len(lans.byName) == 0 {
		return own, nil
	}
	ofLAN, err := plain.selectPools(func(reference string) bool {
		return lans.has(reference) && canUseLANPool(i.AddRequest, lans.byName[reference])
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

// staysOnFirstInterface reports whether the pod has chosen a network for its first interface that takes the requests for p.
func (l lanPools) staysOnFirstInterface(first []selection.Network, p pool.Pool) bool {
	if len(first) == 0 {
		return false
	}
	n := l.definitions[first[0].Definition()]
	return n.IsServed() && (podnetwork.IsOnSharedSegment(n.Request) || podnetwork.NamesPool(n.Request, p))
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

// selectPools returns s with only the references that match. A key without any is removed, so that the next source counts.
func (s sources) selectPools(matches func(reference string) bool) sources {
	out := slices.Clone(s)
	for n, src := range s {
		out[n].values = maps.Clone(src.values)
		for _, key := range poolKeys {
			delete(out[n].values, key)
			if references := slices.DeleteFunc(src.listPoolsOf(key), func(r string) bool { return !matches(r) }); len(references) > 0 {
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
