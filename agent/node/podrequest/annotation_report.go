// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/vmipam"
)

// Requests describes, for people to read, the annotations that apply to each interface in joined, in that
// order. unused names the NetworksKey entries that match no interface.
func Requests(joined []agentapi.Attachment, namespace, pod kube.Meta) (asks [][]string, unused []string) {
	servesFirst := slices.ContainsFunc(joined, func(a agentapi.Attachment) bool { return a.IfName == vmipam.FirstInterface })
	for _, a := range joined {
		s, err := sourcesOf(a, namespace, pod)
		if err != nil {
			asks = append(asks, []string{err.Error()})
			continue
		}
		isSecondary := servesFirst && a.IfName != vmipam.FirstInterface
		if isSecondary {
			s = s.forSecondaryInterface(agentapi.AddRequest{})
		}
		asks = append(asks, s.describe(isSecondary))
	}
	for _, of := range []struct {
		whose string
		kube.Meta
	}{{"pod", pod}, {"namespace", namespace}} {
		list, _ := parseNetworkEntries(of.whose, of.Annotations) // errors are reported above
		for _, key := range list.unusedKeys(joined) {
			unused = append(unused, fmt.Sprintf("%q in %s annotation %s", key, of.whose, annotation.NetworksKey))
		}
	}
	return asks, unused
}

// describe lists the annotations that apply, each with its value. On a secondary interface the pools of the
// network's configuration override plain annotations. That configuration is not known here, so such a line gets a
// caveat.
func (s sources) describe(isSecondary bool) []string {
	var out []string
	for _, key := range plainKeys {
		i := slices.IndexFunc(s, func(src source) bool { return src.values[key] != "" })
		if i < 0 {
			continue
		}
		text := s[i].describeKey(key) + ": " + s[i].values[key]
		namesPools := key == annotation.IPv4PoolsKey || key == annotation.IPv6PoolsKey
		if isSecondary && s[i].entry == "" && namesPools {
			text += " (unless the network's configuration names pools)"
		}
		out = append(out, text)
	}
	return out
}

// StaticRequest is an address that an annotation names.
type StaticRequest struct {
	Addr netip.Addr
	By   string // names the annotation
}

// ListAllStatic returns the addresses that the valid annotations of the pod with this name ask for, on any interface.
func ListAllStatic(name string, pod kube.Meta) (all []StaticRequest) {
	entries, _ := parseNetworkEntries("pod", pod.Annotations) // Requests reports the errors
	places := []source{{whose: "pod", values: pod.Annotations}}
	for _, key := range slices.Sorted(maps.Keys(entries)) {
		places = append(places, entries[key])
	}
	for _, place := range places {
		values, _ := sources{place}.parseFor(name, pod)
		for _, addr := range values.addrs.list {
			all = append(all, StaticRequest{addr, values.addrs.by})
		}
	}
	return all
}
