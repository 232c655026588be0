// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"go4.org/netipx"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// plainKeys are the annotations that override the network's configuration. NetworksKey has an entry
// for each network; an entry has the plain keys without their prefix.
var plainKeys = []string{annotation.IPv4PoolsKey, annotation.IPv6PoolsKey, annotation.FamiliesKey, annotation.AddrsKey, annotation.ReplicaIPsKey, annotation.StickyKey, annotation.PinnedKey}

// staticKeys are the plain keys that name addresses.
var staticKeys = []string{annotation.AddrsKey, annotation.ReplicaIPsKey}

func checkKeysKnown(whose string, annotations map[string]string) error {
	return annotation.Unknown(whose, annotations, append(slices.Clip(plainKeys), annotation.NetworksKey)...)
}

// source is one place with requests: the plain annotations of a pod or namespace, or one entry of
// its NetworksKey.
type source struct {
	whose       string            // "pod" or "namespace"
	entry       string            // the entry's key; "" for the plain annotations
	values      map[string]string // values by plain key; other annotations may stand beside them
	isExclusive bool              // the request is for this interface of this pod alone
}

// describeKey returns the name of a key of the source, for messages.
func (s source) describeKey(key string) string {
	if s.entry == "" {
		return s.whose + " annotation " + key
	}
	return fmt.Sprintf("%s of %q in %s annotation %s", strings.TrimPrefix(key, annotation.Prefix), s.entry, s.whose, annotation.NetworksKey)
}

// sources are the places that count for one attachment. For each key the first source that has the
// key wins. The network's configuration comes last.
type sources []source

// sourcesOf returns the sources that count for an attachment of pod. The pod's entry for the
// network replaces all others. A wrong annotation is an error that names the annotation, even if
// the annotation is about another network: otherwise a pod could get an address from a pool that it
// did not ask for.
func sourcesOf(a agentapi.Attachment, namespace, pod kube.Meta) (sources, error) {
	ofNamespace, errNamespace := parseNetworkEntries("namespace", namespace.Annotations)
	ofPod, errPod := parseNetworkEntries("pod", pod.Annotations)
	err := errors.Join(checkKeysKnown("namespace", namespace.Annotations), checkKeysKnown("pod", pod.Annotations), errNamespace, errPod)
	for _, key := range staticKeys {
		if _, ok := namespace.Annotations[key]; ok {
			err = errors.Join(err, errors.New("namespace annotation "+key+": "+onlyPods))
		}
	}
	if err != nil {
		return nil, err
	}
	if entry, ok := ofPod.find(a); ok {
		// The plain annotations are checked even so, because they may apply to no interface at all.
		_, err := sources{{whose: "pod", values: pod.Annotations}}.parse()
		return sources{entry}, err
	}
	if err := ofPod.checkEntryNotNeeded(a, pod.Labels); err != nil {
		return nil, err
	}
	fallback, ok := ofNamespace.find(a)
	if !ok {
		fallback = source{whose: "namespace", values: namespace.Annotations}
	}
	return sources{{whose: "pod", values: pod.Annotations, isExclusive: true}, fallback}, nil
}

// hasPlainRequest reports whether plain annotations ask for pools or addresses. If not, forSecondaryInterface
// changes nothing.
func (s sources) hasPlainRequest() bool {
	for _, src := range s {
		if src.entry != "" {
			continue
		}
		for _, key := range []string{annotation.IPv4PoolsKey, annotation.IPv6PoolsKey, annotation.AddrsKey, annotation.ReplicaIPsKey} {
			if _, ok := src.values[key]; ok {
				return true
			}
		}
	}
	return false
}

// forSecondaryInterface returns the sources that apply to r if Allod also serves the pod's first interface.
// Plain annotations are meant for the first interface. So their addresses are dropped, and their pools too if
// r itself names pools, addresses or an address space.
func (s sources) forSecondaryInterface(r agentapi.AddRequest) sources {
	out := slices.Clone(s)
	impliesPools := len(r.Addrs) > 0 || r.AddressSpace != ""
	for i, src := range out {
		if src.entry != "" {
			continue
		}
		src.isExclusive = false
		src.values = maps.Clone(src.values)
		delete(src.values, annotation.AddrsKey)
		delete(src.values, annotation.ReplicaIPsKey)
		if len(r.Pools4) > 0 || impliesPools {
			delete(src.values, annotation.IPv4PoolsKey)
		}
		if len(r.Pools6) > 0 || impliesPools {
			delete(src.values, annotation.IPv6PoolsKey)
		}
		out[i] = src
	}
	return out
}

// asked is the value that the sources have for one key.
type asked[T any] struct {
	list        []T    // nil if no source has the key
	by          string // names the annotation, for messages
	isExclusive bool   // the source is for this interface of this pod alone
	isFromPod   bool   // the source is an annotation of the pod, and not of its namespace
}

// annotationValues has the requests of the sources.
type annotationValues struct {
	pools4, pools6 asked[string]
	families       asked[pool.Family]
	addrs          asked[netip.Addr]
	replicaIPs     asked[netipx.IPRange]
	sticky         asked[block.Retention]
	pinned         asked[bool]
}

// parse returns the value of each key, and the errors of all keys.
func (s sources) parse() (values annotationValues, err error) {
	var errs [8]error
	values.pools4, errs[0] = readKey(s, annotation.IPv4PoolsKey, annotation.Strings)
	values.pools6, errs[1] = readKey(s, annotation.IPv6PoolsKey, annotation.Strings)
	values.families, errs[2] = readKey(s, annotation.FamiliesKey, annotation.Families)
	values.addrs, errs[3] = readKey(s, annotation.AddrsKey, annotation.Addrs)
	values.sticky, errs[4] = readKey(s, annotation.StickyKey, parseRetention)
	values.pinned, errs[5] = readKey(s, annotation.PinnedKey, parsePinned)
	values.replicaIPs, errs[6] = readKey(s, annotation.ReplicaIPsKey, annotation.Ranges)
	if values.addrs.by != "" && values.replicaIPs.by != "" {
		errs[7] = fmt.Errorf("%s and %s both name IPs; remove one of them", values.addrs.by, values.replicaIPs.by)
	}
	return values, errors.Join(errs[:]...)
}

// readKey parses the value of a key in the first source that has it.
func readKey[T any](s sources, key string, parse func(name, value string) ([]T, error)) (asked[T], error) {
	for _, src := range s {
		if value, ok := src.values[key]; ok {
			list, err := parse(src.describeKey(key), value)
			return asked[T]{list: list, by: src.describeKey(key), isExclusive: src.isExclusive, isFromPod: src.whose == "pod"}, err
		}
	}
	return asked[T]{}, nil
}

// applyTo returns r with the addresses, families and pools that the annotations ask for. by names the annotations that
// decided about pools and addresses; it is "" if there is none.
func (asks annotationValues) applyTo(r agentapi.AddRequest) (out agentapi.AddRequest, by string, err error) {
	hasStaticAddrs := asks.addrs.list != nil
	switch {
	case hasStaticAddrs && len(r.Addrs) > 0 && !sets.New(r.Addrs...).Equal(sets.New(asks.addrs.list...)):
		return r, "", errors.New(asks.addrs.by + " and the static addresses of the runtime differ: use one of the two")
	case hasStaticAddrs:
		r.Addrs = asks.addrs.list
		r.Num4, r.Num6 = countFamilies(asks.addrs.list, pool.FamilyOf)
	case asks.families.list != nil && len(r.Addrs) == 0:
		r.Num4, r.Num6 = countFamilies(asks.families.list, func(f pool.Family) pool.Family { return f })
	}
	var decidedBy []string
	if asks.addrs.by != "" {
		decidedBy = append(decidedBy, asks.addrs.by)
	}
	for _, family := range []struct {
		annotated asked[string]
		pools     *[]string // in r
		count     int       // of addresses
	}{{asks.pools4, &r.Pools4, r.Num4}, {asks.pools6, &r.Pools6, r.Num6}} {
		switch {
		case family.annotated.isExclusive && family.count == 0:
			return r, "", fmt.Errorf("%s: the pod gets no address of that family; request the family with %s, or remove the pools",
				family.annotated.by, strings.TrimPrefix(annotation.FamiliesKey, annotation.Prefix))
		case hasStaticAddrs && !family.annotated.isExclusive:
			// A static address implies its pool. Only the pools that the pod names for this interface restrict it.
			*family.pools = nil
		case family.annotated.list != nil:
			*family.pools = family.annotated.list
			decidedBy = append(decidedBy, family.annotated.by)
		}
	}
	return r, strings.Join(decidedBy, ", "), nil
}

func countFamilies[T any](list []T, family func(T) pool.Family) (num4, num6 int) {
	for _, v := range list {
		if family(v) == pool.V4 {
			num4++
		} else {
			num6++
		}
	}
	return num4, num6
}
