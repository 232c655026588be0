// SPDX-License-Identifier: Apache-2.0

package record

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"
	"pgregory.net/rapid"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

func genPoolName() *rapid.Generator[string] {
	return rapid.OneOf(
		rapid.SampledFrom([]string{"", "v4", "v6", "a b", "ü", "-", strings.Repeat("p", 63), strings.Repeat("p", 64)}),
		rapid.StringN(0, 300, -1),
	)
}

// The selector for an API server selects the same objects as Match does for the embedded
// stores.
func TestLabelSelectorSelectsWhatMatchDoes(t *testing.T) {
	spaces := []block.Space{block.SpaceFree, block.SpaceCooling, block.SpaceReserved, block.SpaceFull}
	rapid.Check(t, func(t *rapid.T) {
		nodes := rapid.SampledFrom([]string{"", "node-a", "node-b", strings.Repeat("n", 253)})
		owners := rapid.SampledFrom([]block.Affinity{{}, block.Host("node-a"), {Name: "node-a"}, {Type: block.VirtualAffinity, Name: "node-a"}})
		kind := rapid.SampledFrom([]string{KindBlock, KindAffinity, KindHandle, KindPool}).Draw(t, "kind")
		q := datastore.Query{
			Node: nodes.Draw(t, "node"), Owner: owners.Draw(t, "owner"), Pool: genPoolName().Draw(t, "pool"),
			Space: rapid.SliceOfN(rapid.SampledFrom(spaces), 0, 3).Draw(t, "space"), Empty: rapid.Bool().Draw(t, "empty"),
			Pools: rapid.SliceOfN(genPoolName().Filter(func(name string) bool { return name != "" }), 0, 3).Draw(t, "pools"),
		}
		set := map[string]string{}
		if rapid.Bool().Draw(t, "labelled") {
			set = blockLabels(block.Labels{
				Nodes: []string{nodes.Draw(t, "its node")}, Pool: rapid.OneOf(rapid.Just(q.Pool), genPoolName()).Draw(t, "its pool"),
				Space: rapid.SampledFrom(spaces).Draw(t, "its space"), Empty: rapid.Bool().Draw(t, "it is empty"),
			})
			set[LabelOwner] = OwnerLabel(owners.Draw(t, "its owner"))
		}
		text := LabelSelector(kind, q)
		selector, err := labels.Parse(text)
		if err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		if got, want := selector.Matches(labels.Set(set)), Match(kind, set, q); got != want {
			t.Fatalf("%q selects %v: %v; Match: %v", text, set, got, want)
		}
		if Selects(kind, q) != (text != "") {
			t.Fatalf("%q; Selects: %v", text, Selects(kind, q))
		}
	})
}

// A block can be written and read back for any name of its pool.
func TestPoolLabelIsLegalAndReadsBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := genPoolName().Draw(t, "name")
		if msgs := validation.IsValidLabelValue(PoolLabel(name)); msgs != nil {
			t.Fatalf("PoolLabel(%q) = %q: %v", name, PoolLabel(name), msgs)
		}
		if name == "" {
			return
		}
		l := blockLabels(block.Labels{Pool: name})
		if got := PoolName(l, longPoolNameAnnotation(name)); got != name {
			t.Fatalf("%q reads back as %q", name, got)
		}
	})
}

// Own knows every label and annotation that this version writes. It knows none of any other
// version, so that an update keeps those (Adopt).
func TestOwnIsWhatIsWritten(t *testing.T) {
	owner := block.Host("node-a")
	b := block.Block{CIDR: netip.MustParsePrefix("10.0.0.0/30"), Affinity: owner}.Relabel(strings.Repeat("p", 64), nil)
	written := map[string]bool{AnnotationFence: true, LabelAddressSpace: true} // by kubestore
	for _, o := range []Object{
		FromBlock(b), FromAffinity(datastore.AffinityKey{Owner: owner, CIDR: b.CIDR}, datastore.Affinity{Pool: "v4"}), FromPool(pool.Pool{Succeeds: "u", FormerNames: []string{"old"}, NamedBy: []string{"front"}}),
	} {
		for _, keys := range []map[string]string{o.Metadata().Labels, o.Metadata().Annotations} {
			for k := range keys {
				written[k] = true
				if !Own(k) {
					t.Errorf("%s is written by us, and taken for another's", k)
				}
			}
		}
	}
	for _, k := range ownKeys {
		if !written[k] {
			t.Errorf("%s is nowhere written", k)
		}
	}
	others := map[string]string{Group + "/later": "x", Group + "/pools": "x", Group + "/": "x", "later." + Group + "/x": "x", "team": "x", "space": "x"}
	if d := cmp.Diff(others, Adopt(nil, others)); d != "" {
		t.Errorf("others' (-want +got):\n%s", d)
	}
}
