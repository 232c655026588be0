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

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

var lanConfigs = map[string]string{
	"pods":    `"type": "ptp", "ipam": {"type": "allod"}`,
	"routed":  `"type": "ptp", "ipam": {"type": "allod"}`,
	"l3":      `"type": "ipvlan", "mode": "l3", "ipam": {"type": "allod"}`,
	"own":     `"type": "ptp", "ipam": {"type": "allod", "ipv4Pools": ["lan"]}`,
	"lan":     `"type": "macvlan", "ipam": {"type": "allod", "ipv4Pools": ["lan"]}`,
	"storage": `"type": "bridge", "ipam": {"type": "allod", "ipv4Pools": ["storage"]}`,
	"red":     `"type": "macvlan", "ipam": {"type": "allod", "addressSpace": "red"}`,
	"blue":    `"type": "macvlan", "ipam": {"type": "allod", "addressSpace": "blue"}`,
}

// lanCluster has one pod, the networks of lanConfigs, and their pools. It notes whether a network was read.
type lanCluster struct {
	besideCluster
	ns          kube.Meta
	isBeside    bool // eth0 is not Allod's
	isPoolFresh bool // the cache has no pool yet
	errRead     error
	hasRead     bool
}

func (c *lanCluster) Namespace(context.Context, string) (kube.Meta, error) { return c.ns, nil }

func (c *lanCluster) SandboxHas(context.Context, string, string, string) (bool, error) {
	return !c.isBeside, nil
}

func lanConfigOf(n multus.Network) string {
	return `{"cniVersion": "1.0.0", ` + lanConfigs[n.Name] + `}`
}

func (c *lanCluster) NetworkConfig(_ context.Context, n multus.Network) (string, error) {
	c.hasRead = true
	if _, exists := lanConfigs[n.Name]; !exists {
		return "", nil
	}
	return lanConfigOf(n), c.errRead
}

func (c *lanCluster) listPools(_ context.Context, q datastore.Query) (entries []datastore.Entry[string, pool.Pool], _ error) {
	if c.isPoolFresh && q.MayBeStale {
		return nil, nil
	}
	for _, p := range []struct {
		name, cidr string
		spec       pool.Spec
		isWaiting  bool
	}{
		{"blue", "10.4.0.0/16", pool.Spec{AssignmentMode: pool.Manual, AddressSpace: "blue"}, false},
		{"bgp", "10.3.0.0/24", pool.Spec{PodNetwork: true}, false},
		{"lan", "10.1.0.0/24", pool.Spec{}, false},
		{"red", "10.4.0.0/16", pool.Spec{AssignmentMode: pool.Manual, AddressSpace: "red"}, false},
		{"storage", "10.2.0.0/24", pool.Spec{AssignmentMode: pool.Manual}, false},
		{"stray", "10.3.0.0/25", pool.Spec{}, true},
		{"team", "10.4.0.0/24", pool.Spec{AssignmentMode: pool.Manual, NATOutgoing: true}, false},
		{"twin", "10.1.0.0/24", pool.Spec{NATOutgoing: true}, true},
	} {
		p.spec.CIDR = netip.MustParsePrefix(p.cidr)
		value := pool.Pool{Name: p.name, Spec: p.spec.WithDefaults(), FormerNames: []string{"old-" + p.name}, Status: pool.Status{Finalizer: !p.isWaiting}}
		entries = append(entries, datastore.Entry[string, pool.Pool]{Key: p.name, Value: value})
	}
	return entries, nil
}

// describeRequests returns what each of Allod's interfaces asks for, or the error of the first that is refused.
func (c *lanCluster) describeRequests(t *testing.T) string {
	rd := Reader{Node: "n1", Objects: c, Live: c, Sandboxes: c, ListPools: NewPoolLister(c.listPools), Log: slog.New(slog.DiscardHandler)}
	all := slices.Concat(c.pod.FirstNetwork, []multus.Network{{Name: "pods"}})[:1]
	all[0].Interface = "eth0"
	if c.isBeside {
		all = nil
	}
	var parts []string
	for _, n := range append(all, c.pod.Networks...) {
		r := podnetwork.ParseDefinition(lanConfigOf(n), n.Name).Request
		r.IfName, r.Pod = n.Interface, agentapi.Pod{Namespace: "shop", Name: "db-1"}
		r.Addrs, _ = annotation.Addrs("ips", strings.Join(n.IPs, ","))
		got, err := rd.Read(t.Context(), r)
		if err != nil {
			return err.Error()
		}
		asked := fmt.Sprint(got.V4.Pools)
		if len(got.ListFixed()) > 0 {
			asked = fmt.Sprint(got.ListFixed())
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
		isFree          bool   // no network is read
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
		"the namespace's LAN pool":     {networks: "lan", ns: kv{pools: "lan/static"}, want: "[][lan/static]", isFree: true},
		"is skipped without the LAN":   {ns: kv{pools: "lan"}, want: "[]", isFree: true},
		"also in its entry":            {ns: kv{entries: `{"pods": {"ipv4pools": "lan"}}`}, want: "[]", isFree: true},
		"its entry for the LAN stays":  {networks: "lan", pod: kv{pools: "team"}, ns: kv{entries: `{"lan": {"ipv4pools": "bgp, lan"}}`}, want: "[team][bgp lan]", isFree: true},
		"its former name":              {ns: kv{pools: "old-lan"}, want: "[]", isFree: true},
		"an unknown name goes with it": {networks: "lan", ns: kv{pools: "lan/static, old/static"}, want: "[][lan/static]", isFree: true},
		"a typo stays":                 {networks: "lan", pod: kv{pools: "tean"}, ns: kv{pools: "lan"}, want: "[tean][lan]", isFree: true},
		"ipvlan in mode l3":            {networks: "l3,lan", pod: kv{pools: "lan"}, want: "[][][lan]"},
		"a routed secondary network":   {networks: "routed,lan", pod: kv{pools: "lan"}, want: "[][][lan]"},
		"and beside another plugin":    {networks: "routed,lan", pod: kv{pools: "lan"}, cluster: lanCluster{isBeside: true}, want: "[][lan]"},

		"an IP without the LAN":  {networks: "storage", pod: kv{addrs: "10.1.0.5"}, want: "add that network"},
		"a pool without the LAN": {pod: kv{pools: "team, lan"}, want: "spec.podNetwork", isFree: true},
		"the network is missing": {networks: "later", pod: kv{addrs: "10.1.0.5"}, want: "add that network"},
		"the LAN has an entry":   {networks: "lan", pod: kv{addrs: "10.1.0.5", entries: `{"lan": {}}`}, want: `into the entry "lan"`},
		"an entry for eth0":      {networks: "lan", pod: kv{entries: `{"pods": {"ipAddrs": "10.1.0.5"}, "lan": {}}`}, want: "on interface eth0"},
		"ips of Multus":          {networks: `[{"name": "routed", "ips": ["10.1.0.5"]}]`, want: "on interface net1"},
		"a failed read":          {networks: "lan", pod: kv{addrs: "10.1.0.5"}, cluster: lanCluster{errRead: context.Canceled}, want: "canceled"},

		"eth0's configuration names the pool": {first: "own", networks: "lan", pod: kv{addrs: "10.1.0.5"}, want: "[10.1.0.5][lan]"},
		"eth0 is on a LAN":                    {first: "storage", networks: "lan", pod: kv{addrs: "10.1.0.5"}, want: "[10.1.0.5][lan]"},
		"a marked pool":                       {networks: "lan", pod: kv{addrs: "10.3.0.5"}, want: "[10.3.0.5][lan]", isFree: true},
		"a pool with NAT":                     {networks: "blue", pod: kv{addrs: "10.4.0.5"}, want: "[10.4.0.5][]", isFree: true},
		"no annotation":                       {networks: "lan", want: "[][lan]", isFree: true},
		"beside another plugin":               {networks: "lan", pod: kv{addrs: "10.1.0.5"}, cluster: lanCluster{isBeside: true}, want: "[10.1.0.5]", isFree: true},
	} {
		c := tt.cluster
		c.ns.Annotations = tt.ns
		c.pod = kube.Meta{
			Controller: block.StatefulSetKind + "/db", Annotations: tt.pod, FirstNetwork: multus.ParseNetworks(tt.first, "shop"), Networks: multus.ParseNetworks(tt.networks, "shop"),
		}
		got := c.describeRequests(t)
		if isServed := strings.HasPrefix(got, "["); (isServed && got != tt.want) || !strings.Contains(got, tt.want) || c.hasRead == tt.isFree {
			t.Errorf("%s: got %s (a network was read: %t), want %s", name, got, c.hasRead, tt.want)
		}
	}
}
