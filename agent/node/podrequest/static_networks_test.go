// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// besideCluster has one pod, whose eth0 is not Allod's.
type besideCluster struct {
	plainFacts
	LiveReader
	pod kube.Meta
}

func (c besideCluster) Pod(context.Context, string, string, string) (kube.Meta, error) {
	return c.pod, nil
}

func (c besideCluster) ReadPod(_ context.Context, namespace, name string) (kube.PodState, error) {
	c.pod.UID = name
	return kube.PodState{Namespace: namespace, Name: name, Meta: c.pod}, nil
}

func (besideCluster) NetworkConfig(_ context.Context, n multus.Network) (string, error) {
	switch n.Name {
	case "sriov":
		return `{"type": "sriov", "ipam": {"type": "static"}}`, nil
	case "alias":
		return `{"cniVersion": "1.0.0", "name": "a", "plugins": [{"type": "macvlan", "ipam": {"type": "allod", "ipv4Pools": ["b"]}}]}`, nil
	case "secret":
		return "", apierrors.NewForbidden(schema.GroupResource{}, n.Name, errors.New("no"))
	case "flaky":
		return "", errors.New("timeout")
	}
	section := map[string]string{
		"a": `"ipv4Pools": ["a"]`, "b": `"ipv4Pools": ["b"]`, "any": `"routes": []`, "blue": `"addressSpace": "blue"`,
		"six": `"families": ["IPv6"]`, "low": `"ipv4Pools": ["b/low"]`, "high": `"ipv4Pools": ["b/high"]`,
	}[n.Name]
	return `{"cniVersion": "1.0.0", "type": "macvlan", "ipam": {"type": "allod", ` + section + `}}`, nil
}

func newReader(t *testing.T, pod kube.Meta) Reader {
	store, c := memstore.New(memstore.Options{}).Store(), besideCluster{pod: pod}
	ranges := []pool.AddressRange{{Name: "low", Addresses: []pool.Interval{"10.2.0.0/25"}}, {Name: "high", Addresses: []pool.Interval{"10.2.0.128/25"}}}
	for name, spec := range map[string]pool.Spec{
		"a":    {CIDR: netip.MustParsePrefix("10.1.0.0/24")},
		"b":    {CIDR: netip.MustParsePrefix("10.2.0.0/24"), Ranges: ranges},
		"blue": {CIDR: netip.MustParsePrefix("10.1.0.0/24"), AddressSpace: "blue", AssignmentMode: pool.Manual, AllowedUses: []pool.Use{pool.UseWorkload}},
	} {
		if _, err := store.Spaces.Open(spec.AddressSpace).Pools.Create(t.Context(), name, pool.Pool{Name: name, Spec: spec.WithDefaults()}); err != nil {
			t.Fatal(err)
		}
	}
	return Reader{Objects: c, Live: c, Node: "n1", Sandboxes: ipam.New(store, ipam.Options{}), ListPools: NewPoolLister(store.Spaces.Pools.List), Log: slog.New(slog.DiscardHandler)}
}

// describeStatic returns the static addresses of each interface that is Allod's, or "refused".
func describeStatic(t *testing.T, name string, pod kube.Meta) (text string) {
	s := newReader(t, pod)
	for _, n := range pod.Networks {
		config, _ := s.Live.NetworkConfig(t.Context(), n)
		if parsed := podnetwork.ParseDefinition(config, n.Name); parsed.IsServed() {
			r := parsed.Request
			r.ContainerID, r.IfName, r.Pod = "c1", n.Interface, agentapi.Pod{Namespace: "shop", Name: name}
			r.Addrs, _ = annotation.Addrs("ips", strings.Join(n.IPs, ","))
			got, err := s.Read(t.Context(), r)
			if err != nil {
				t.Log(err)
				return "refused"
			}
			text += fmt.Sprint(got.ListFixed())
		}
	}
	return text
}

func TestStaticAddressGoesToItsNetwork(t *testing.T) {
	for _, tt := range []struct{ networks, addrs, want string }{
		{"a,b", "10.2.0.5/24", "[][10.2.0.5]"},
		{"b,sriov,a", "10.1.0.5, 10.2.0.5", "[10.2.0.5][10.1.0.5]"},
		{"any,b", "10.1.0.5, 10.2.0.5", "[10.1.0.5][10.2.0.5]"},
		{"low,high", "10.2.0.200", "[][10.2.0.200]"},
		{"a,blue", "10.1.0.5", "[10.1.0.5][10.1.0.5]"},
		{"a", "10.2.0.5", "[10.2.0.5]"},
		{"a,sriov", "10.2.0.5", "[10.2.0.5]"},
		{"a,secret", "10.2.0.5", "refused"},
		{"a" + strings.Repeat(",sriov", multus.MaxNetworks-1), "10.1.0.5", "[10.1.0.5]"},
		{"a" + strings.Repeat(",sriov", multus.MaxNetworks), "10.1.0.5", "refused"},
		{"a,flaky", "10.2.0.5", "refused"},
		{"a,b", "10.3.0.5", "refused"},
		{"a,blue", "10.2.0.5", "refused"},
		{"b,six,blue", "10.1.0.5", "[][][10.1.0.5]"},
		{"a,six", "10.2.0.5", "refused"},
		{`[{"name": "a", "ips": ["10.1.0.9/24"]}, {"name": "a"}]`, "10.1.0.5", "[10.1.0.9][10.1.0.5]"},
		{`[{"name": "a", "ips": ["10.1.0.9"]}, {"name": "b"}]`, "10.1.0.9", "[10.1.0.9][]"},
		{`[{"name": "a", "ips": ["10.1.0.9"]}, {"name": "b"}]`, "10.1.0.5", "refused"},
		{"a,a", "10.1.0.5", "refused"},
	} {
		pod := kube.Meta{Networks: multus.ParseNetworks(tt.networks, "shop"), Annotations: map[string]string{annotation.AddrsKey: tt.addrs}}
		if got := describeStatic(t, "web", pod); got != tt.want {
			t.Errorf("%s on %s: %s, want %s", tt.addrs, tt.networks, got, tt.want)
		}
	}
}

func TestEachReplicaAsksForItsOwnAddresses(t *testing.T) {
	const set, list = block.StatefulSetKind + "/db", "10.2.0.9, 10.2.0.1-10.2.0.2"
	type notes = map[string]string
	for _, tt := range []struct {
		name        string
		controller  block.Keeper
		annotations notes
		want        string
	}{
		{"db-0", set, notes{annotation.ReplicaIPsKey: list}, "[][10.2.0.9]"},
		{"db-2", set, notes{annotation.ReplicaIPsKey: list}, "[][10.2.0.2]"},
		{"db-1", set, notes{annotation.NetworksKey: `{"a": {"replicaIPs": ["10.1.0.1-10.1.0.3"]}, "b": {"replicaIPs": "` + list + `"}}`}, "[10.1.0.2][10.2.0.1]"},
		{"db-x", set, notes{annotation.ReplicaIPsKey: list}, "refused"},
		{"db-3", set, notes{annotation.ReplicaIPsKey: list}, "refused"},
		{"db-0", "ReplicaSet.apps/db", notes{annotation.ReplicaIPsKey: list}, "refused"},
		{"db-0", set, notes{annotation.ReplicaIPsKey: list, annotation.AddrsKey: "10.2.0.9"}, "refused"},
	} {
		pod := kube.Meta{Controller: tt.controller, Networks: multus.ParseNetworks("a,b", "shop"), Annotations: tt.annotations}
		if got := describeStatic(t, tt.name, pod); got != tt.want {
			t.Errorf("%+v: %s", tt, got)
		}
	}
	for _, ofNamespace := range []notes{{annotation.ReplicaIPsKey: list}, {annotation.NetworksKey: `{"a": {"replicaIPs": "10.1.0.1"}}`}} {
		if _, err := sourcesOf(agentapi.Attachment{}, kube.Meta{Annotations: ofNamespace}, kube.Meta{}); err == nil {
			t.Errorf("a namespace may have %v", ofNamespace)
		}
	}
}

func TestSiblingsHaveTheNetworksNameAndCouldGetTheAddress(t *testing.T) {
	for networks, want := range map[string]string{"a": "[]", "a,any": "[]", "a,other/a": "[net2]", "a,b,a@back": "[back]", "a,alias": "[]", "a,sriov": "[]", "sriov,sriov": "[net2]"} {
		i := podInterface{pod: kube.Meta{Networks: multus.ParseNetworks(networks, "shop")}}
		i.Network, i.IfName, i.Pools4 = "a", "net1", []string{"a"}
		if got, err := newReader(t, i.pod).ListSiblings(t.Context(), Request{asSent: i}, netip.MustParseAddr("10.1.0.5")); err != nil || fmt.Sprint(got) != want {
			t.Errorf("%s: %v, %v", networks, got, err)
		}
	}
}

func TestEntryOfTheNamespaceDecidesWhereAStaticAddressGoes(t *testing.T) {
	i := podInterface{pod: kube.Meta{Networks: multus.ParseNetworks("a,b", "shop")}}
	i.ns.Annotations = map[string]string{annotation.NetworksKey: `{"a": {"ipv4pools": "b"}, "b": {"ipv4pools": "a"}}`}
	i.Network, i.IfName, i.Num4, i.Pools4 = "a", "net1", 1, []string{"a"}
	both := []netip.Addr{netip.MustParseAddr("10.1.0.5"), netip.MustParseAddr("10.2.0.5")}
	if got, err := newReader(t, i.pod).selectStatic(t.Context(), i, asked[netip.Addr]{list: both}); err != nil || !slices.Equal(got.list, both[1:]) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestPlainPoolsMakeASibling(t *testing.T) {
	i := podInterface{pod: kube.Meta{Networks: multus.ParseNetworks("a,alias", "shop"), Annotations: map[string]string{annotation.IPv4PoolsKey: "a"}}}
	i.Network, i.IfName = "a", "net1"
	if got, err := newReader(t, i.pod).ListSiblings(t.Context(), Request{asSent: i}, netip.MustParseAddr("10.1.0.5")); err != nil || len(got) != 1 {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestNetworkWithoutPoolsOfAFamilyTakesAny(t *testing.T) {
	six := []pool.Pool{{Name: "six", Spec: pool.Spec{CIDR: netip.MustParsePrefix("fd00::/64")}.WithDefaults()}}
	for _, named := range [][]string{nil, {"other"}} {
		r := agentapi.AddRequest{Num4: 1, Pools4: []string{"a"}, Pools6: named}
		if got := IsInPoolsOf(serve.RequestOf(r), netip.MustParseAddr("fd00::5"), six); got != (named == nil) {
			t.Errorf("with %v: %t", named, got)
		}
	}
}

func TestSiblingsOfOtherInterfaces(t *testing.T) {
	for _, tt := range []struct{ networks, network, ifName, space, want string }{
		{"low", "low", "eth0", "", "[net1]"},
		{"high", "high", "eth0", "", "[]"},
		{"low", "low", "eth0", "blue", "[]"},
		{"low,a", "low", "net2", "", "[]"}, // Multus has put a network of its own first.
	} {
		i := podInterface{pod: kube.Meta{Networks: multus.ParseNetworks(tt.networks, "shop")}}
		i.Network, i.IfName, i.AddressSpace = tt.network, tt.ifName, tt.space
		if got, err := newReader(t, i.pod).ListSiblings(t.Context(), Request{asSent: i}, netip.MustParseAddr("10.2.0.5")); err != nil || fmt.Sprint(got) != tt.want {
			t.Errorf("%+v: %v, %v", tt, got, err)
		}
	}
}

type unreadablePools struct{}

func (unreadablePools) List(context.Context, datastore.Query) ([]datastore.Entry[string, pool.Pool], error) {
	return nil, errors.New("timeout")
}

// A retained address is released if no sibling could get it, so a failed read must not look like that.
func TestSiblingsAreUnknownAfterAFailedRead(t *testing.T) {
	for _, networks := range []string{"a,flaky", "a,a"} {
		i := podInterface{pod: kube.Meta{Networks: multus.ParseNetworks(networks, "shop")}}
		i.Network, i.IfName = "a", "net1"
		s := newReader(t, i.pod)
		s.ListPools = NewPoolLister(unreadablePools{}.List)
		if got, err := s.ListSiblings(t.Context(), Request{asSent: i}, netip.MustParseAddr("10.1.0.5")); err == nil {
			t.Errorf("%s: got %v", networks, got)
		}
	}
}
