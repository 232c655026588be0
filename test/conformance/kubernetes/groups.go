// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"

	"github.com/allod/allod/test/fixture"
)

// group is a set of specs that run together and are counted together.
type group struct {
	name     string
	pattern  string           // a regular expression for the names of its specs
	families []fixture.Family // of its cluster
	// prepare, unless nil, changes the cluster before the specs run. The change is never undone.
	prepare func(*cluster, context.Context) error
}

var ipv4Only = []fixture.Family{fixture.IPv4}

// groups run in this order. A spec belongs to the first group that matches it, and the group
// without a pattern gets the remaining specs.
var groups = []group{
	{name: "conformance", pattern: `\[Conformance\]`, families: ipv4Only},
	{name: "granular", pattern: `^\[sig-network\] Networking Granular Checks`, families: ipv4Only},
	{name: "services", pattern: `^\[sig-network\] Services `, families: ipv4Only},
	{name: "conntrack", pattern: `^\[sig-network\] Conntrack `, families: ipv4Only},
	{name: "other", families: ipv4Only},
	// This group runs after those above, because some of their specs write the status of a
	// LoadBalancer Service themselves.
	{name: "loadbalancer", pattern: `\[Feature:LoadBalancer\]`, families: ipv4Only, prepare: (*cluster).installLoadBalancer},
	// This is the last group of its cluster, so that the others test Allod with an idle enforcer.
	{name: "netpol", pattern: `\[Feature:NetworkPolicy\]`, families: ipv4Only, prepare: (*cluster).installEnforcer},
	{name: "dualstack", pattern: `\[Feature:IPv6DualStack\]`, families: fixture.DualStack},
}

// exclusion keeps specs from running.
type exclusion struct {
	pattern string // a regular expression for the names of the specs
	reason  string
}

// exclusions has every [sig-network] spec that does not run. An entry that matches no spec fails the run.
var exclusions = []exclusion{
	{`should handle load balancer cleanup finalizer`, "Allod sets no finalizer on a Service, so that it never blocks a deletion."},
	{`connectivity disruption during rolling update`, "The spec waits ten minutes for pods to shut down, and measures the announcer and kube-proxy."},
	{
		`switch session affinity for LoadBalancer service with Local traffic policy`,
		"The spec needs a balancer that spreads traffic over the nodes. In layer-2 mode one node gets all of it, and may have only one of the three pods.",
	},
	{`Internet connection for containers`, "The spec connects to the internet."},
	{`should provide DNS for the cluster \[Provider:`, "The spec resolves a name on the internet, and needs Google's cloud."},
	{`DNS configMap nameserver`, "The spec makes CoreDNS forward queries. This CoreDNS cannot, so that no query leaves the cluster."},
	{`\[Feature:SCTPConnectivity\]`, "The spec needs SCTP sockets, which many kernels of build machines lack."},
	{`should recreate its iptables rules`, "The spec logs in to a node with SSH."},
	{`should work after restarting (kube-proxy|apiserver)`, "The spec deletes the pod of a component that is no pod in this cluster."},
	{`\[Feature:LocalhostNodePorts\]`, "The spec tests an optional feature of kube-proxy, and one of the three pulls an image."},
	{`\[Feature:KubeProxyNFAcct\]`, "The spec tests a metric of kube-proxy that needs the kernel's nfacct module."},
	{`\[Feature:PerformanceDNS\]`, "The spec is a load test of CoreDNS with 10,000 Services."},
	{`\[Feature:Networking-Performance\]`, "The spec asserts a bandwidth, which depends on the load of the machine."},
}
