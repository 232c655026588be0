// SPDX-License-Identifier: Apache-2.0

package ping

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/health/probe"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// End is a pod, a node or a Service. A pod on the host's network counts as its node.
type End struct {
	Node    string       `json:"node"`
	Pod     string       `json:"pod,omitempty"`     // NAMESPACE/NAME
	IPs     []netip.Addr `json:"ips,omitempty"`     // of the pod or the Service
	Service string       `json:"service,omitempty"` // NAMESPACE/NAME
	Port    uint16       `json:"port,omitempty"`    // of the Service
	// Network is set if the pod was named by its IP on a secondary network.
	Network string `json:"network,omitempty"`

	second []kubeobjects.AnnotatedAddress // the pod's IPs on secondary networks
	object *corev1.Pod
}

// String returns the end for people.
func (e End) String() string {
	if e.Service != "" {
		return "Service " + e.Service
	}
	if e.Pod == "" {
		return "node " + e.Node
	}
	return fmt.Sprintf("pod %s on node %s", e.Pod, e.Node)
}

func (e End) ip(f pool.Family) netip.Addr { return tunnel.PairOf(e.IPs...).Of(f) }

// pathFacts are what the API server knows about the two ends. The maps have the names of nodes as keys.
type pathFacts struct {
	program problem.Program // which the remedies advise

	from, to   End
	agents     map[string]agents.Agent
	reports    map[string]*v1alpha1.NodeReport
	endpoints  map[string]tunnel.Endpoint
	topology   probe.Topology          // with the affinities of the two nodes, and without Self
	cidrOfPool map[string]netip.Prefix // of all pools, also those that the topology lacks
	pools      []pool.Pool             // the same pools
}

// isForeign reports whether ip is a pod's IP that no pool contains.
func (f pathFacts) isForeign(ip netip.Addr) bool {
	return ip.IsValid() && !slices.ContainsFunc(slices.Collect(maps.Values(f.cidrOfPool)), func(cidr netip.Prefix) bool { return cidr.Contains(ip) })
}

// findPool returns the pool of a pod's IP. Pools of other address spaces may overlap, so the default space comes first.
func (f pathFacts) findPool(ip netip.Addr) (p pool.Pool, ok bool) {
	ofDefaultSpace := slices.DeleteFunc(slices.Clone(f.pools), func(p pool.Pool) bool { return p.Spec.AddressSpace != "" })
	for _, pools := range [][]pool.Pool{ofDefaultSpace, f.pools} {
		if i := pool.OfBlock(pools, "", netip.PrefixFrom(ip, ip.BitLen())); i >= 0 {
			return pools[i], true
		}
	}
	return p, false
}

// isInRoutedPool reports whether ip is in a pool with a tunnel mode.
func (f pathFacts) isInRoutedPool(ip netip.Addr) bool {
	modes := []pool.TunnelMode{pool.Always, pool.CrossSubnet}
	i := pool.OfBlock(f.topology.Pools, "", netip.PrefixFrom(ip, ip.BitLen()))
	if i < 0 {
		return false
	}
	spec := f.topology.Pools[i].Spec
	return slices.Contains(modes, spec.VXLANMode) || slices.Contains(modes, spec.IPIPMode)
}

func readFacts(ctx context.Context, c *store.Cluster, from, to, namespace string) (f pathFacts, err error) {
	namespace = cmp.Or(namespace, c.Namespace)
	if f.from, err = findEnd(ctx, c.API.Core, from, namespace); err != nil {
		return f, err
	}
	if f.to, err = findEnd(ctx, c.API.Core, to, namespace); err != nil {
		return f, err
	}
	if f.from.Service != "" {
		return f, config.UsageError{Err: fmt.Errorf("FROM is %s, which sends no packets; name it as TO", f.from)}
	}
	if f.to.Service != "" {
		agent, _, err := agents.OnNode(ctx, c, f.from.Node)
		f.agents = map[string]agents.Agent{f.from.Node: agent}
		return f, err
	}
	if f.from.Node == f.to.Node && f.from.Pod == f.to.Pod {
		return f, config.UsageError{Err: fmt.Errorf("FROM and TO are both %s; name two different pods or nodes", f.from)}
	}

	records := c.Records.Store()
	f.reports, f.cidrOfPool = map[string]*v1alpha1.NodeReport{}, map[string]netip.Prefix{}
	f.agents, f.endpoints = map[string]agents.Agent{}, map[string]tunnel.Endpoint{}
	for _, node := range slices.Compact([]string{f.from.Node, f.to.Node}) {
		if f.agents[node], _, err = agents.OnNode(ctx, c, node); err != nil {
			return f, err
		}
		if report, err := agents.Report(ctx, c, node); err == nil { // without it, no link is judged
			f.reports[node] = report
		}
		affinities, err := records.Affinities.List(ctx, datastore.Query{Owner: block.Host(node)})
		if err != nil {
			return f, err
		}
		f.topology.Affinities = append(f.topology.Affinities, affinities...)
	}
	pools, err := records.Pools.List(ctx, datastore.Query{})
	if err != nil {
		return f, err
	}
	cluster := tunnel.ClusterFacts{Affinities: f.topology.Affinities}
	for _, p := range pools {
		cluster.Pools = append(cluster.Pools, p.Value)
		f.cidrOfPool[p.Key] = p.Value.Spec.CIDR
	}
	f.pools = cluster.Pools
	needs, _ := cluster.Needs(tunnel.NodeFacts{})
	f.topology.Pools = needs.Pools
	configs, err := records.Config.List(ctx, datastore.Query{})
	if err != nil {
		return f, err
	}
	for _, e := range configs {
		if e.Key == datastore.DefaultConfig {
			f.topology.Config = e.Value
		}
	}
	endpoints, err := c.ListEndpoints(ctx, func(int) {})
	for _, e := range endpoints {
		f.endpoints[e.Node] = e
	}
	if len(endpoints) == 0 { // the node network is off, so the modes of pools have no effect
		f.topology.Pools = nil
	}
	return f, err
}

// reference is a parsed argument. A bare name may be a pod or a node.
type reference struct {
	namespace, name     string
	mayBePod, mayBeNode bool
}

func parseReference(arg, namespace string) (reference, error) {
	r := reference{namespace: namespace, mayBePod: true}
	parts := strings.Split(arg, "/")
	switch {
	case len(parts) == 1:
		r.mayBeNode = true
	case slices.Contains([]string{"node", "nodes", "no"}, parts[0]) && len(parts) == 2:
		r.mayBePod, r.mayBeNode, parts = false, true, parts[1:]
	case slices.Contains([]string{"pod", "pods", "po"}, parts[0]):
		parts = parts[1:]
	}
	if len(parts) == 2 {
		r.namespace, parts = parts[0], parts[1:]
	}
	r.name = parts[0]
	isValid := len(parts) == 1 && len(validation.IsDNS1123Subdomain(r.name)) == 0 && len(validation.IsDNS1123Label(r.namespace)) == 0
	if !isValid {
		return r, config.UsageError{Err: fmt.Errorf("%q in namespace %q names no pod or node; write pod/NAME, NAMESPACE/NAME, node/NAME, svc/NAME or an IP", arg, r.namespace)}
	}
	return r, nil
}

// findEnd returns the pod, node or Service that an argument names.
func findEnd(ctx context.Context, core typedcorev1.CoreV1Interface, arg, namespace string) (End, error) {
	ip, errIP := cli.ParseIP(arg)
	switch service, err := findService(ctx, core, arg, namespace); {
	case service != nil:
		return endOfService(service)
	case errIP == nil && !errors.Is(err, errLoadBalancerIP): // An account that may not list Services can still test pods.
		return findPodByIP(ctx, core, ip)
	case err != nil:
		return End{}, err
	}
	r, err := parseReference(arg, namespace)
	if err != nil {
		return End{}, err
	}
	var pod *corev1.Pod
	var isPod, isNode bool
	var searched []string
	if r.mayBePod {
		pod, err = core.Pods(r.namespace).Get(ctx, r.name, metav1.GetOptions{})
		if err != nil && !apierrors.IsNotFound(err) {
			return End{}, err
		}
		isPod, searched = err == nil, append(searched, fmt.Sprintf("no pod %s in namespace %s", r.name, r.namespace))
	}
	if r.mayBeNode {
		_, err = core.Nodes().Get(ctx, r.name, metav1.GetOptions{})
		if err != nil && !apierrors.IsNotFound(err) {
			return End{}, err
		}
		isNode, searched = err == nil, append(searched, "no node "+r.name)
	}
	switch {
	case isPod && isNode:
		return End{}, config.UsageError{Err: fmt.Errorf("both a pod and a node are named %s; write pod/%[1]s or node/%[1]s", r.name)}
	case isPod:
		return endOfPod(pod)
	case isNode:
		return End{Node: r.name}, nil
	}
	return End{}, fmt.Errorf("there is %s; write NAMESPACE/NAME for a pod in another namespace, or svc/NAME for a Service", strings.Join(searched, ", and "))
}

// errFound ends a list early.
var errFound = errors.New("found")

// findPodByIP returns the running pod with an IP. The API server can only select by a pod's first IP, so the search
// for another one reads all pods.
func findPodByIP(ctx context.Context, core typedcorev1.CoreV1Interface, ip netip.Addr) (End, error) {
	for _, selector := range []string{"status.podIP=" + ip.String(), ""} {
		var end End
		err := kubewatch.TryEach(ctx, core.Pods(metav1.NamespaceAll).List, metav1.ListOptions{FieldSelector: selector}, func(pod *corev1.Pod) error {
			candidate, err := endOfPod(pod)
			if err == nil && slices.Contains(kubeobjects.ReadPodIPs(pod), ip) {
				end = candidate
				return errFound
			}
			if i := slices.IndexFunc(candidate.second, func(a kubeobjects.AnnotatedAddress) bool { return a.Addr == ip }); i >= 0 {
				end = candidate // The search goes on, because an annotation can be forged.
				end.Network, end.IPs, end.second = cmp.Or(candidate.second[i].Network, "unknown"), []netip.Addr{ip}, candidate.second[i:i+1]
			}
			return nil
		})
		if errors.Is(err, errFound) || (err == nil && end.Network != "") {
			end.IPs = slices.DeleteFunc(end.IPs, func(a netip.Addr) bool { return a != ip })
			return end, nil
		}
		if err != nil {
			return End{}, fmt.Errorf("cannot list the pods: %w", err)
		}
	}
	return End{}, problem.Errorf("no running pod has the IP %s, and ping tests no machine outside the cluster; see: %s", ip, problem.OwnCommand("who-has %s", ip.String()))
}

func endOfPod(pod *corev1.Pod) (End, error) {
	name := pod.Namespace + "/" + pod.Name
	switch {
	case kubeobjects.HasEnded(pod):
		return End{}, fmt.Errorf("pod %s has ended, so it has no network; name a running pod", name)
	case pod.Spec.NodeName == "" || len(kubeobjects.ReadPodIPs(pod)) == 0:
		return End{}, problem.Errorf("pod %s has no IP yet; see: %s", name, problem.OwnCommand("explain pod %s", name))
	case pod.Spec.HostNetwork:
		return End{Node: pod.Spec.NodeName}, nil
	}
	return End{Node: pod.Spec.NodeName, Pod: name, IPs: kubeobjects.ReadPodIPs(pod), second: kubeobjects.ReadPodReport(pod).Annotated, object: pod}, nil
}
