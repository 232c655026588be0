// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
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
	"github.com/allod/allod/internal/kubeobjects/selection"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

var lanConfigs = map[string]string{
	"pods":    `"type": "ptp", "ipam": {"type": "allod"}`,
	"routed":  `"type": "ptp", "ipam": {"type": "allod"}`,
	"own":     `"type": "ptp", "ipam": {"type": "allod", "ipv4Pools": ["lan"]}`,
	"lan":     `"type": "macvlan", "ipam": {"type": "allod", "ipv4Pools": ["lan"]}`,
	"storage": `"type": "bridge", "ipam": {"type": "allod", "ipv4Pools": ["storage"]}`,
	"red":     `"type": "macvlan", "ipam": {"type": "allod", "addressSpace": "red"}`,
	"blue":    `"type": "macvlan", "ipam": {"type": "allod", "addressSpace": "blue"}`,
}

// lanCluster has one pod, the networks of lanConfigs, and their pools. It counts the lists of networks.
type lanCluster struct {
	besideCluster
	ns          kube.Meta
	isBeside    bool // eth0 is not Allod's
	isPoolFresh bool // the cache has no pool yet
	errList     error
	lists       int
}

func (c *lanCluster) Namespace(context.Context, string) (kube.Meta, error) { return c.ns, nil }

func (c *lanCluster) SandboxHas(context.Context, string, string, string) (bool, error) {
	return !c.isBeside, nil
}

func (*lanCluster) NetworkConfig(_ context.Context, n selection.Network) (string, error) {
	return `{"cniVersion": "1.0.0", ` + lanConfigs[n.Name] + `}`, nil
}

func (c *lanCluster) ListDefinitions(ctx context.Context) (map[string]podnetwork.Network, error) {
	c.lists++
	networks := map[string]podnetwork.Network{}
	for name := range lanConfigs {
		config, _ := c.NetworkConfig(ctx, selection.Network{Name: name})
		networks["shop/"+name] = podnetwork.ParseDefinition(config, name)
	}
	return networks, c.errList
}

func (c *lanCluster) listPools(_ context.Context, q datastore.Query) (entries []datastore.Entry[string, pool.Pool], _ error) {
	if c.isPoolFresh && q.MayBeStale {
		return nil, nil
	}
	for _, p := range []struct{ name, cidr, space string }{
		{"blue", "10.4.0.0/16", "blue"},
		{"bgp", "10.3.0.0/24", ""},
		{"lan", "10.1.0.0/24", ""},
		{"red", "10.4.0.0/16", "red"},
		{"storage", "10.2.0.0/24", ""},
		{"team", "10.4.0.0/24", ""},
	} {
		spec := pool.Spec{CIDR: netip.MustParsePrefix(p.cidr), AddressSpace: p.space, AssignmentMode: pool.Manual, NATOutgoing: p.name == "team"}
		entries = append(entries, datastore.Entry[string, pool.Pool]{Key: p.name, Value: pool.Pool{Name: p.name, Spec: spec.WithDefaults()}})
	}
	return entries, nil
}

// describeRequests returns what each of Allod's interfaces asks for, or the error of the first that is refused.
func (c *lanCluster) describeRequests(t *testing.T) string {
	rd := Reader{Node: "n1", Facts: c, Live: c, Sandboxes: c, ListPools: c.listPools, Log: slog.New(slog.DiscardHandler)}
	all := slices.Concat(c.pod.FirstNetwork, []selection.Network{{Name: "pods"}})[:1]
	all[0].Interface = "eth0"
	if c.isBeside {
		all = nil
	}
	var parts []string
	for _, n := range append(all, c.pod.Networks...) {
		config, _ := c.NetworkConfig(t.Context(), n)
		r := podnetwork.ParseDefinition(config, n.Name).Request
		r.IfName, r.Pod = n.Interface, agentapi.Pod{Namespace: "shop", Name: "db-1"}
		r.Addrs, _ = annotation.Addrs("ips", strings.Join(n.IPs, ","))
		got, err := rd.Read(t.Context(), r)
		if err != nil {
			return err.Error()
		}
		asked := fmt.Sprint(got.Pools4)
		if len(got.Addrs) > 0 {
			asked = fmt.Sprint(got.Addrs)
		}
		parts = append(parts, asked)
	}
	return strings.Join(parts, "")
}

func TestRequestForALANPoolGoesToTheLAN(t *testing.T) {
	const addrs, pools, entries = annotation.AddrsKey, annotation.IPv4PoolsKey, annotation.NetworksKey
	for name, tt := range map[string]struct {
		first, networks string
		pod, ns         kv
		cluster         lanCluster
		want            string // by interface; or a part of the error
		isFree          bool   // the networks are not listed
	}{
		"an IP":                        {networks: "lan", pod: kv{addrs: "10.1.0.5"}, want: "[][10.1.0.5]"},
		"a replica's IP":               {networks: "lan", pod: kv{annotation.ReplicaIPsKey: "10.1.0.5-10.1.0.6"}, want: "[][10.1.0.6]"},
		"an IP for each interface":     {networks: "storage,lan", pod: kv{addrs: "10.1.0.5, 10.4.0.5, 10.2.0.5"}, want: "[10.4.0.5][10.2.0.5][10.1.0.5]"},
		"an IP of one of two LANs":     {networks: "storage,lan", pod: kv{addrs: "10.1.0.5"}, want: "[][storage][10.1.0.5]"},
		"an IP in an address space":    {networks: "blue", pod: kv{addrs: "10.4.1.5"}, want: "[][10.4.1.5]"},
		"and in one that overlaps it":  {networks: "red", pod: kv{addrs: "10.4.1.5"}, want: "[][10.4.1.5]"},
		"the cache lacks the pool":     {networks: "lan", pod: kv{addrs: "10.1.0.5"}, cluster: lanCluster{isPoolFresh: true}, want: "[][10.1.0.5]"},
		"a range":                      {networks: "storage,lan", pod: kv{pools: "lan/static"}, want: "[][storage][lan/static]"},
		"a CIDR among other pools":     {networks: "lan", pod: kv{pools: "10.1.0.0/24, team"}, want: "[team][10.1.0.0/24]"},
		"the namespace's pool remains": {networks: "lan", pod: kv{pools: "lan"}, ns: kv{pools: "team"}, want: "[team][lan]"},
		"the namespace's LAN pool":     {networks: "lan", ns: kv{pools: "lan/static"}, want: "[][lan/static]"},
		"is skipped without the LAN":   {ns: kv{pools: "lan"}, want: "[]"},
		"also in its entry":            {ns: kv{entries: `{"pods": {"ipv4pools": "lan"}}`}, want: "[]"},
		"its entry for the LAN stays":  {networks: "lan", pod: kv{pools: "team"}, ns: kv{entries: `{"lan": {"ipv4pools": "bgp, lan"}}`}, want: "[team][bgp lan]", isFree: true},
		"a routed secondary network":   {networks: "routed,lan", pod: kv{pools: "lan"}, want: "[][][lan]"},
		"and beside another plugin":    {networks: "routed,lan", pod: kv{pools: "lan"}, cluster: lanCluster{isBeside: true}, want: "[][lan]"},

		"an IP without the LAN":  {networks: "storage", pod: kv{addrs: "10.1.0.5"}, want: "add that network"},
		"a pool without the LAN": {pod: kv{pools: "team, lan"}, want: "add that network"},
		"the LAN has an entry":   {networks: "lan", pod: kv{addrs: "10.1.0.5", entries: `{"lan": {}}`}, want: `into the entry "lan"`},
		"an entry for eth0":      {networks: "lan", pod: kv{entries: `{"pods": {"ipAddrs": "10.1.0.5"}, "lan": {}}`}, want: "on interface eth0"},
		"ips of Multus":          {networks: `[{"name": "routed", "ips": ["10.1.0.5"]}]`, want: "on interface net1"},
		"a failed list":          {networks: "lan", pod: kv{addrs: "10.1.0.5"}, cluster: lanCluster{errList: context.Canceled}, want: "canceled"},

		"eth0's configuration names the pool": {first: "own", networks: "lan", pod: kv{addrs: "10.1.0.5"}, want: "[10.1.0.5][lan]"},
		"eth0 is on a LAN":                    {first: "storage", networks: "lan", pod: kv{addrs: "10.1.0.5"}, want: "[10.1.0.5][lan]"},
		"no network names the pool":           {networks: "lan", pod: kv{addrs: "10.3.0.5"}, want: "[10.3.0.5][lan]"},
		"a pool with NAT":                     {networks: "blue", pod: kv{addrs: "10.4.0.5"}, want: "[10.4.0.5][]", isFree: true},
		"no annotation":                       {networks: "lan", want: "[][lan]", isFree: true},
		"beside another plugin":               {networks: "lan", pod: kv{addrs: "10.1.0.5"}, cluster: lanCluster{isBeside: true}, want: "[10.1.0.5]", isFree: true},
		"an older role": {
			networks: "lan", pod: kv{addrs: "10.1.0.5"}, cluster: lanCluster{errList: apierrors.NewForbidden(schema.GroupResource{}, "", nil)}, want: "[10.1.0.5][lan]",
		},
	} {
		c := tt.cluster
		c.ns.Annotations = tt.ns
		c.pod = kube.Meta{
			Controller: block.StatefulSetKind + "/db", Annotations: tt.pod, FirstNetwork: selection.Parse(tt.first, "shop"), Networks: selection.Parse(tt.networks, "shop"),
		}
		got := c.describeRequests(t)
		if isServed := strings.HasPrefix(got, "["); (isServed && got != tt.want) || !strings.Contains(got, tt.want) || (c.lists == 0) != tt.isFree {
			t.Errorf("%s: got %s after %d lists, want %s", name, got, c.lists, tt.want)
		}
	}
}
