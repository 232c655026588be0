// SPDX-License-Identifier: Apache-2.0

//go:build integration

package collector

import (
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/kube/apiserver"
)

// poolOf reads a pool as kubectl shows it.
func (c *cluster) poolOf(t *testing.T, name string) *v1alpha1.IPPool {
	t.Helper()
	o, err := c.raw.Resource(v1alpha1.Resource(v1alpha1.KindPool)).Get(t.Context(), name, metav1.GetOptions{})
	must(t, err)
	p := &v1alpha1.IPPool{}
	must(t, runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, p))
	return p
}

// conditions returns the conditions of a pool in the form "Allocatable=True OK".
func conditions(p *v1alpha1.IPPool) (out []string) {
	for _, c := range p.Status.Conditions {
		out = append(out, fmt.Sprintf("%s=%s %s", c.Type, c.Status, c.Reason))
	}
	slices.Sort(out)
	return out
}

func (c *cluster) awaitConditions(t *testing.T, pool string, want ...string) {
	t.Helper()
	c.await(t, fmt.Sprintf("%s has %q", pool, want), func() bool { return slices.Equal(conditions(c.poolOf(t, pool)), want) },
		func() string { return fmt.Sprintf("%+v", c.poolOf(t, pool).Status) })
}

// awaitEvent returns the message of an Event about a pool when its count has this value.
func (c *cluster) awaitEvent(t *testing.T, pool, reason string, count int32) (message string) {
	t.Helper()
	var last string
	c.await(t, "an Event "+reason+" about "+pool, func() bool {
		all, err := c.core.CoreV1().Events("").List(t.Context(), metav1.ListOptions{FieldSelector: "involvedObject.name=" + pool + ",reason=" + reason})
		must(t, err)
		last = fmt.Sprint(all.Items)
		if len(all.Items) != 1 || all.Items[0].Count != count {
			return false
		}
		message = all.Items[0].Message
		return true
	}, func() string { return last })
	return message
}

// The life of a pool that operators change only with kubectl. The pool is admitted, reports its
// use, gets leaked addresses back, and is deleted when no pod uses it. All of that needs every
// permission in the manifest but those for VMs, and no other.
func TestPoolsAndLeaks(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.node(t, "node-a")
	c.node(t, "node-b")
	c.grace(t, "1h")
	c.publishRivals(t)
	c.env = []string{"KUBE_FEATURE_WatchListClient=false"} // as with an API server without streamed lists
	r := c.start(t, "only")
	c.only = r
	c.apply(t, v1alpha1.KindPool, "small", "cidr: 10.1.0.0/29, blockSize: 30")
	c.awaitConditions(t, "small", "Allocatable=True OK", "Exhausted=False AddressesLeft", "Overlapping=False NoOverlap", "OverlapsCluster=False NoOverlap")
	c.apply(t, v1alpha1.KindPool, "shadow", "cidr: 10.1.0.0/24")
	c.awaitConditions(t, "shadow", "Allocatable=False CIDROverlap", "Exhausted=False AddressesLeft", "Overlapping=True CIDROverlap", "OverlapsCluster=False NoOverlap")
	c.awaitConditions(t, "small", "Allocatable=True OK", "Exhausted=False AddressesLeft", "Overlapping=True CIDROverlap", "OverlapsCluster=False NoOverlap")

	// The collector handles a changed pool at once. Leaked addresses stay until the pool was
	// seen full, however late, and are then released together.
	live := c.pod(t, "node-a", "live", "small")
	c.leak(t, "small", 7)
	// No pool has changed, and the next regular pass is minutes away.
	c.await(t, "kubectl get shows the pool as full", func() bool {
		s := c.poolOf(t, "small").Status
		return s.State == "Full" && s.Used == "8/8" && s.Tunnel == "none" && s.NAT == "no"
	}, func() string { return fmt.Sprintf("%+v", c.poolOf(t, "small").Status) })
	if state := c.poolOf(t, "shadow").Status.State; state != "CIDROverlap" {
		t.Errorf("the overlapping pool has the state %q", state)
	}
	c.remove(t, v1alpha1.KindPool, "shadow")
	if text := c.awaitEvent(t, "small", "Exhausted", 1); !strings.Contains(text, "add a pool") {
		t.Errorf("the Event says %q", text)
	}
	c.grace(t, "1s")
	c.apply(t, v1alpha1.KindPool, "small", "cidr: 10.1.0.0/29, blockSize: 30, natOutgoing: true")
	c.await(t, "what leaked is released", func() bool { return len(c.held(t, "small")) == 1 }, func() string { return fmt.Sprint(c.held(t, "small")) })
	if who := c.held(t, "small"); who[live.Addr.String()] != "live" {
		t.Errorf("the address of the live pod is not its own any more: %v", who)
	}
	c.awaitConditions(t, "small", "Allocatable=True OK", "Exhausted=False AddressesLeft", "Overlapping=False NoOverlap", "OverlapsCluster=False NoOverlap")
	c.awaitEvent(t, "small", "Recovered", 1)
	if text := c.awaitEvent(t, "small", "LeaksReleased", 1); !strings.Contains(text, " of pod default/gone-") || !strings.Contains(text, " 7: ") {
		t.Errorf("the Event says %q", text)
	}
	c.await(t, "four addresses of node-a are counted", func() bool {
		return r.runs > 1 || r.metric(`ipam_allocations_gc_reclamations{ippool="small",node="node-a"}`) == "4"
	}, r.Log)
	r.awaitMetric(`ipam_allocations_in_use{ippool="small",node="node-a"}`, "1")
	c.await(t, "the figures are right", func() bool { // the figures are written once a minute
		s := c.poolOf(t, "small").Status
		return slices.Equal([]string{s.Capacity, s.Allocated, s.Cooling, s.Reserved, s.Available}, []string{"8", "1", "0", "2", "5"})
	}, func() string { return fmt.Sprintf("%+v", c.poolOf(t, "small").Status) })

	c.grace(t, "1h")
	c.leak(t, "small", 7)
	c.apply(t, v1alpha1.KindPool, "small", "cidr: 10.1.0.0/29, blockSize: 30")
	c.awaitEvent(t, "small", "Exhausted", 2)
	c.grace(t, "1s")
	must(t, c.core.CoreV1().Nodes().Delete(t.Context(), "node-b", metav1.DeleteOptions{}))
	c.await(t, "the node that is gone has no claim", func() bool { return c.claims(t, "node-b") == 0 }, r.Log)

	c.remove(t, v1alpha1.KindPool, "small")
	c.awaitConditions(t, "small", "Allocatable=False Terminating", "Exhausted=False AddressesLeft", "Overlapping=False NoOverlap", "OverlapsCluster=False NoOverlap")
	o := podOwner("node-a", "live", "")
	_, err := c.library.Detach(t.Context(), ipam.DetachRequest{Attachment: o.Attachment(), Node: o.Node})
	must(t, err)
	c.await(t, "the pool is gone", func() bool {
		_, err := c.raw.Resource(v1alpha1.Resource(v1alpha1.KindPool)).Get(t.Context(), "small", metav1.GetOptions{})
		return apierrors.IsNotFound(err)
	}, func() string { return fmt.Sprintf("%+v\n%s", c.poolOf(t, "small"), r.Log()) })
	c.await(t, "its series are gone", func() bool { return r.metric(`ipam_ippool_size{ippool="small"}`) == "" }, func() string { return "" })

	c.lan(t)
	c.loadBalancer(t)
	c.awaitOneEndpoint(t)
	c.leaveNetworkUnavailable(t)
	used := c.repair(t)
	c.reportOnSecondaryNetwork(t, r)
	maps.Copy(used, rightsOf(t, r))
	needed := slices.DeleteFunc(granted(t), func(right string) bool {
		isForDevices := strings.Contains(right, " resourceclaims") // TestDevicesAfterLostRecords in test/kube/node needs it
		return onlyForVMs(right) || onlyForKeepers(right) || onlyForNewerPools(right) || isForDevices
	})
	maps.DeleteFunc(used, func(right string, _ bool) bool { return onlyForNewerPools(right) })
	if d := cmp.Diff(needed, slices.Sorted(maps.Keys(used))); d != "" {
		t.Errorf("granted against used (-granted +used):\n%s", d)
	}
}

// reportOnSecondaryNetwork has a pod that reports the address of another one. Whether that counts depends on its network.
func (c *cluster) reportOnSecondaryNetwork(t *testing.T, r *replica) {
	t.Helper()
	c.apply(t, v1alpha1.KindPool, "second", "cidr: 10.77.0.0/29, blockSize: 30")
	c.awaitConditions(t, "second", "Allocatable=True OK", "Exhausted=False AddressesLeft", "Overlapping=False NoOverlap", "OverlapsCluster=False NoOverlap")
	status := fmt.Sprintf(`[{"name":"default/vlan","interface":"net1","ips":["%s"]}]`, c.pod(t, "node-a", "recorded", "second").Addr)
	reporter := metav1.ObjectMeta{Name: "reporter", Annotations: map[string]string{multus.NetworksKey: "vlan", multus.StatusKey: status}}
	_, err := c.server.CreatePod(t.Context(), apiserver.Pod("node-a", reporter))
	must(t, err)
	c.await(t, "the collector reads the pod's network", func() bool {
		return rightsOf(t, r)["get network-attachment-definitions.k8s.cni.cncf.io"]
	}, r.Log)
}

// onlyForKeepers reports whether a permission is unused without sticky addresses. test/kube/sticky and situations use these.
func onlyForKeepers(right string) bool {
	return strings.Contains(right, " statefulsets") || strings.Contains(right, " ipamclaims") || right == "get namespaces."
}

// lan has a pool in the network of the nodes and a pool in a range of Services. The reservation follows
// pools, nodes and ServiceCIDRs.
func (c *cluster) lan(t *testing.T) {
	t.Helper()
	c.setInternalIP(t, "node-a", "10.5.0.7")
	c.apply(t, v1alpha1.KindPool, "lan", "cidr: 10.5.0.0/24, assignmentMode: Manual")
	c.awaitConditions(t, "lan", "Allocatable=True OK", "Exhausted=False AddressesLeft", "Overlapping=False NoOverlap", "OverlapsCluster=False NoOverlap")
	c.awaitReserved(t, "10.5.0.7/32")
	c.remove(t, v1alpha1.KindReservation, "allod-cluster-addresses")
	c.awaitReserved(t, "10.5.0.7/32")
	c.setInternalIP(t, "node-a", "10.5.0.8")
	must(t, c.server.Apply(t.Context(), []byte("apiVersion: networking.k8s.io/v1\nkind: ServiceCIDR\nmetadata: {name: more}\nspec: {cidrs: [10.5.0.128/28]}")))
	c.awaitReserved(t, "10.5.0.8/32", "10.5.0.128/28")
	must(t, c.server.Apply(t.Context(), []byte(`{apiVersion: v1, kind: Service, metadata: {name: old, namespace: default},
  spec: {externalIPs: [10.5.0.200, 192.0.2.200], ports: [{port: 80}]}}`)))
	c.awaitReserved(t, "10.5.0.8/32", "10.5.0.128/28", "10.5.0.200/32")

	// In a pool with a tunnel the node and the ServiceCIDR get an Event (case T53).
	_, err := c.raw.Resource(v1alpha1.Resource(v1alpha1.KindConfiguration)).Patch(t.Context(), "default", types.MergePatchType,
		[]byte(`{"spec":{"nodeNetwork":"Enabled"}}`), metav1.PatchOptions{})
	must(t, err)
	c.apply(t, v1alpha1.KindPool, "lan", "cidr: 10.5.0.0/24, assignmentMode: Manual, vxlanMode: Always")
	c.awaitEvent(t, "node-a", "OverlapsPool", 1)
	c.awaitEvent(t, "more", "OverlapsPool", 1)
	c.awaitConditions(t, "lan", "Allocatable=True OK", "Exhausted=False AddressesLeft", "Overlapping=False NoOverlap", "OverlapsCluster=True ClusterAddresses")
	c.remove(t, v1alpha1.KindPool, "lan")
	c.awaitReserved(t)
}

func (c *cluster) setInternalIP(t *testing.T, node, addr string) {
	t.Helper()
	n, err := c.core.CoreV1().Nodes().Get(t.Context(), node, metav1.GetOptions{})
	must(t, err)
	n.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: addr}}
	_, err = c.core.CoreV1().Nodes().UpdateStatus(t.Context(), n, metav1.UpdateOptions{})
	must(t, err)
}

// awaitReserved waits until the collector's reservations list these CIDRs.
func (c *cluster) awaitReserved(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	c.await(t, fmt.Sprint("the collector reserves ", want), func() bool {
		all, err := c.store.Store().Reservations.List(t.Context(), datastore.Query{})
		must(t, err)
		got = nil
		for _, r := range all {
			for _, cidr := range r.Value.CIDRs {
				if strings.HasPrefix(r.Key, "allod-") {
					got = append(got, cidr.String())
				}
			}
		}
		return slices.Equal(got, want)
	}, func() string { return fmt.Sprint(got) })
}

// publishRivals gives a Ready node and a node that does not exist endpoints with one address.
func (c *cluster) publishRivals(t *testing.T) {
	t.Helper()
	n, err := c.core.CoreV1().Nodes().Get(t.Context(), "node-a", metav1.GetOptions{})
	must(t, err)
	c.apply(t, v1alpha1.KindTunnelEndpoint, "node-a", "underlayAddress: 192.0.2.1, nodeUID: '"+string(n.UID)+"'")
	c.apply(t, v1alpha1.KindTunnelEndpoint, "orphan", "underlayAddress: 192.0.2.1, nodeUID: deleted")
}

// awaitOneEndpoint waits until the collector has deleted the orphan of publishRivals.
func (c *cluster) awaitOneEndpoint(t *testing.T) {
	t.Helper()
	c.await(t, "only the endpoint of node-a is left", func() bool {
		all, err := c.raw.Resource(v1alpha1.Resource(v1alpha1.KindTunnelEndpoint)).List(t.Context(), metav1.ListOptions{})
		must(t, err)
		return len(all.Items) == 1 && all.Items[0].GetName() == "node-a"
	}, func() string { return "" })
}

// leaveNetworkUnavailable gives node-a the condition of a removed CNI plugin, and waits until the collector has
// cleared it (case X23).
func (c *cluster) leaveNetworkUnavailable(t *testing.T) {
	t.Helper()
	nodes := c.core.CoreV1().Nodes()
	_, err := nodes.PatchStatus(t.Context(), "node-a", []byte(`{"status":{"conditions":[{"type":"NetworkUnavailable","status":"True"}]}}`))
	must(t, err)
	want := map[corev1.NodeConditionType]corev1.ConditionStatus{corev1.NodeReady: corev1.ConditionTrue, corev1.NodeNetworkUnavailable: corev1.ConditionFalse}
	got := map[corev1.NodeConditionType]corev1.ConditionStatus{}
	c.await(t, "only the condition NetworkUnavailable has changed", func() bool {
		n, err := nodes.Get(t.Context(), "node-a", metav1.GetOptions{})
		must(t, err)
		clear(got)
		for _, condition := range n.Status.Conditions {
			got[condition.Type] = condition.Status
		}
		return maps.Equal(got, want)
	}, func() string { return fmt.Sprint(got, c.only.Log()) })
	// The collector logs a call only after its reply.
	c.await(t, "the call is logged", func() bool { return rightsOf(t, c.only)["patch nodes/status."] }, c.only.Log)
}

// loadBalancer makes the collector assign and release the address of a Service. Package
// test/kube/loadbalancer tests that work.
func (c *cluster) loadBalancer(t *testing.T) {
	t.Helper()
	c.apply(t, v1alpha1.KindPool, "public", "cidr: 10.6.0.0/24, allowedUses: [LoadBalancer], namespaceSelector: kubernetes.io/metadata.name=default")
	services := c.core.CoreV1().Services("default")
	_, err := services.Create(t.Context(), &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "web"}, Spec: corev1.ServiceSpec{
		Type: corev1.ServiceTypeLoadBalancer, LoadBalancerClass: new("ipam.allod.io/loadbalancer"), Ports: []corev1.ServicePort{{Port: 80}},
	}}, metav1.CreateOptions{})
	must(t, err)
	c.awaitEvent(t, "web", "Assigned", 1)
	must(t, services.Delete(t.Context(), "web", metav1.DeleteOptions{}))
	c.await(t, "the IPAMHandle of the Service is deleted", func() bool { return rightsOf(t, c.only)["delete ipamhandles."+v1alpha1.Group] }, c.only.Log)
}

// leak gives n addresses of a pool to pods that do not exist, on two nodes in turn.
func (c *cluster) leak(t *testing.T, pool string, n int) {
	t.Helper()
	for i := range n {
		c.attach(t, []string{"node-a", "node-b"}[i%2], fmt.Sprintf("gone-%d", i), fmt.Sprintf("95f1c2d4-0c1e-4f6d-8b2a-%012x", i), pool)
	}
}

func (c *cluster) claims(t *testing.T, node string) int {
	t.Helper()
	all, err := c.store.Store().Affinities.List(t.Context(), datastore.Query{Owner: block.Host(node), Strict: true})
	must(t, err)
	return len(all)
}

// text returns a permission in the form that the tests compare.
func text(r kubestore.Right) string { return r.Verb + " " + r.Resource + "." + r.Group }

// granted returns the permissions of the manifest.
func granted(t *testing.T) (out []string) {
	t.Helper()
	raw, err := os.ReadFile(rbacFile())
	must(t, err)
	objects, err := apiserver.Decode(raw)
	must(t, err)
	for _, o := range objects {
		var role rbacv1.ClusterRole // a Role has the same rules
		if !strings.HasSuffix(o.GetKind(), "Role") {
			continue
		}
		must(t, runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &role))
		for _, rule := range role.Rules {
			for _, resource := range rule.Resources {
				for _, verb := range rule.Verbs {
					out = append(out, text(kubestore.Right{Group: rule.APIGroups[0], Resource: resource, Verb: verb}))
				}
			}
		}
	}
	slices.Sort(out)
	return out
}

// rightsOf returns the permissions that a replica's calls needed. No call may have been
// refused.
func rightsOf(t *testing.T, r *replica) map[string]bool {
	t.Helper()
	raw, err := os.ReadFile(r.calls)
	must(t, err)
	out := map[string]bool{}
	for line := range strings.Lines(string(raw)) {
		f := strings.Fields(line)
		u, err := url.ParseRequestURI(f[2])
		must(t, err)
		if f[1] == "403" {
			t.Errorf("%s: forbidden", line)
		}
		if right := kubestore.RightFor(f[0], u); right.Group != "authorization.k8s.io" { // every user has this permission
			out[text(right)] = true
		}
	}
	return out
}

// repair makes the collector's account do two rare things: it repairs a block that names a node
// without an affinity for the block, as it does three minutes after a crash, and it opens a
// watch again.
func (c *cluster) repair(t *testing.T) map[string]bool {
	t.Helper()
	c.apply(t, v1alpha1.KindPool, "torn", "cidr: 10.2.0.0/24")
	c.awaitConditions(t, "torn", "Allocatable=True OK", "Exhausted=False AddressesLeft", "Overlapping=False NoOverlap", "OverlapsCluster=False NoOverlap")
	in := c.pod(t, "node-a", "torn", "torn").Block
	claim, err := c.store.Store().Affinities.Get(t.Context(), datastore.AffinityKey{Owner: block.Host("node-a"), CIDR: in})
	must(t, err)
	must(t, c.store.Store().Affinities.Delete(t.Context(), claim))

	cfg, used := c.account(t)
	as, err := kubestore.New(cfg, kubestore.Options{})
	must(t, err)
	defer as.Close()
	must(t, ipam.New(as.Store(), ipam.Options{Clock: as}).RepairHostAffinities(t.Context(), "node-a"))
	_, err = ownerlookup.List(t.Context(), cfg, func(int) {})
	must(t, err)
	if n := c.claims(t, "node-a"); n != 1 {
		t.Errorf("node-a has %d claims, want that of %v", n, netip.Prefix(in))
	}
	return used
}

// account returns a client configuration with the collector's account, and the permissions that its
// calls need. Read the permissions after all calls have ended.
func (c *cluster) account(t *testing.T) (*rest.Config, map[string]bool) {
	t.Helper()
	var mu sync.Mutex
	used := map[string]bool{}
	cfg := c.server.ConfigFor(c.token(t, "allod-gc"))
	cfg.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return roundTrip(func(r *http.Request) (*http.Response, error) {
			mu.Lock()
			used[text(kubestore.RightFor(r.Method, r.URL))] = true
			mu.Unlock()
			return next.RoundTrip(r)
		})
	})
	return cfg, used
}

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }
