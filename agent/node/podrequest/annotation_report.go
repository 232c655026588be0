// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/cni/agentapi"
)

// ListUnusedEntries names the NetworksKey entries that match none of the interfaces.
func ListUnusedEntries(joined []agentapi.Attachment, namespace, pod kube.Meta) (unused []string) {
	for _, of := range []struct {
		whose string
		kube.Meta
	}{{"pod", pod}, {"namespace", namespace}} {
		list, _ := parseNetworkEntries(of.whose, of.Annotations) // Reader.Read reports the errors
		for _, key := range list.unusedKeys(joined) {
			unused = append(unused, fmt.Sprintf("%q in %s annotation %s", key, of.whose, annotation.NetworksKey))
		}
	}
	return unused
}

// DescribeAnnotations lists, for people to read, the annotations that apply to the interface. Of pools and addresses it
// shows only the part that is for this interface.
func (r Request) DescribeAnnotations() []string {
	values := r.annotated.values
	lines := slices.Concat(values.pools4.describe(), values.pools6.describe(), values.addrs.describe())
	for _, key := range []string{annotation.FamiliesKey, annotation.StickyKey, annotation.PinnedKey} {
		if i := slices.IndexFunc(r.annotated.asks, func(src source) bool { return src.values[key] != "" }); i >= 0 {
			src := r.annotated.asks[i]
			lines = append(lines, src.describeKey(key)+": "+src.values[key])
		}
	}
	return lines
}

// describe returns one line with the annotation and its value, or nil if a is not asked for.
func (a asked[T]) describe() []string {
	if a.list == nil {
		return nil
	}
	text, _ := json.Marshal(a.list) // strings and addresses always encode
	return []string{a.by + ": " + string(text)}
}

// StaticRequest is an address that an annotation names.
type StaticRequest struct {
	Addr netip.Addr
	By   string // names the annotation
}

// ListAllStatic returns the addresses that the valid annotations of the pod with this name ask for, on any interface.
func ListAllStatic(name string, pod kube.Meta) (all []StaticRequest) {
	entries, _ := parseNetworkEntries("pod", pod.Annotations) // Reader.Read reports the errors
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
