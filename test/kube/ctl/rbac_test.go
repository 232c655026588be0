// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"context"
	"crypto/rand"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/kube/apiserver"
)

// account makes a service account with a ClusterRole of these rules, and returns an operator
// with its token.
func account(t testing.TB, name string, rules []rbacv1.PolicyRule) *operator {
	t.Helper()
	name += "-" + strings.ToLower(rand.Text()[:6]) // a test may run again
	if rules == nil {
		must(t, server.GrantRole(t.Context(), "default", name, "allod-operator")) // the role of the manifest, which TestMain applied
	} else {
		must(t, server.GrantRules(t.Context(), "default", name, rules))
	}
	token, err := server.Token(t.Context(), "default", name)
	must(t, err)
	return with(t, token)
}

// granted returns the rules of manifests/rbac/operator.yaml.
func granted(t testing.TB) []rbacv1.PolicyRule { return rulesOf(t, "operator.yaml") }

// rulesOf returns the rules of a file in manifests/rbac.
func rulesOf(t testing.TB, file string) (rules []rbacv1.PolicyRule) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(moduleRoot, "manifests", "rbac", file))
	must(t, err)
	objects, err := apiserver.Decode(text)
	must(t, err)
	for _, o := range objects {
		var role rbacv1.ClusterRole
		must(t, runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &role))
		rules = append(rules, role.Rules...)
	}
	return rules
}

// The commands use exactly the verbs that allod-operator grants, and every command works with
// these permissions alone. The read-only commands use exactly the verbs of allod-viewer.
func TestRoleOfOperators(t *testing.T) {
	empty(t)
	nobody(t)
	o := new(recordedOperator)
	o.operator, o.proxy = account(t, "golden", nil).through(nil)
	all := poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28") + apiserver.Manifest(v1alpha1.KindConfiguration, "default", "ipCooldownSeconds: 0") +
		apiserver.Manifest(v1alpha1.KindReservation, "r", "reservedCIDRs: [10.64.1.0/24]")
	changed := poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28, natOutgoing: true") + apiserver.Manifest(v1alpha1.KindConfiguration, "default", "strictAffinity: true") +
		apiserver.Manifest(v1alpha1.KindReservation, "r", "reservedCIDRs: [10.64.0.0/24]")
	o.apply(all).ends(0)
	got := attach(t, "node-a", "web", 1).V4[0]
	vm := newGuest(t, kubeVirt(t), "golden")
	ofVM := vm.start("node-a")
	exposeLaunchers(t) // before strictAffinity ties the VM to its node
	start(t, "node-y", "calico-node", func(p *corev1.Pod) { p.Spec.HostNetwork, p.Labels = true, map[string]string{"k8s-app": "calico-node"} })
	o.run("", "status").ends(3).lacks("no permission")
	lib, _ := library(t)
	for _, kind := range []string{block.StatefulSetKind, block.ClaimKind} { // the server lacks the kind of claims
		r := ipam.AttachRequest{AutoAssignRequest: ipam.AutoAssignRequest{Num4: 1, Host: pool.Node{Name: "node-a"}, Owner: owner("node-a", "db-0")}, Sticky: &ipam.Sticky{Pinned: true}}
		r.Owner.Keeper = block.NewKeeper(kind, "db")
		sticky, err := lib.Attach(t.Context(), r)
		must(t, err)
		o.run("", "who-has", sticky.V4[0].Addr.String()).ends(0)
		o.run("", "check").ends(map[string]int{block.ClaimKind: 3}[kind])
		o.run("", "release", sticky.V4[0].Addr.String(), "--force").ends(0, "released")
	}
	o.apply(changed).ends(0, "configured") // labels the block anew
	o.run("", "show").ends(0)
	o.run("", "show", "tunnels").ends(0)
	o.run("", "status").ends(3, "No collector runs").lacks("no permission")
	o.run("", "check").ends(0)
	o.run("", "who-has", got.Addr.String()).ends(0)
	o.run("", "explain", "pod", "shop/web").ends(0)
	o.run("", "explain", "service", "shop/web").ends(0)
	o.run("", "configure", "--ip-cooldown", "0s").ends(0)
	o.run("", "explain", "vm", "shop/golden").ends(0, "running on node node-a")
	o.run("", "release", ofVM.String(), "--force").ends(0, "released")
	node(t, "node-a", "machine-1", false)
	node(t, "node-z", "machine-1", true)
	o.run("", "migrate", "rename-node", "node-a", "node-z").ends(0, "1 block, 1 claim and 1 address")
	o.run("", "split", "ippool/v4", "--into", "2").ends(0)
	o.run("", "release", got.Addr.String(), "--force").ends(0, "released")
	foreign := netip.MustParseAddr("10.65.0.7") // of another CNI plugin
	withStaticIP := func(p *corev1.Pod) {       // explain compares it with the pod's networks
		p.Annotations = map[string]string{"k8s.v1.cni.cncf.io/networks": "lan", "ipam.allod.io/ipAddrs": foreign.String()}
	}
	report(t, start(t, "node-z", "foreign", withStaticIP), corev1.PodRunning, foreign)
	o.apply(poolManifest("late", "cidr: 10.65.0.0/24")).ends(0)
	o.run("", "explain", "pod", "shop/foreign").ends(0).lacks("the verb")
	o.run("", "explain", "node", "node-z").ends(0).lacks("the verb")
	o.run("", "explain", "pool", "late").ends(0).lacks("the verb")
	o.run("", "release", foreign.String(), "--force").ends(0, "released")
	_, s := library(t)
	stray := datastore.AffinityKey{Owner: block.Host("node-b"), CIDR: got.Block}
	_, err := s.Store().Affinities.Create(t.Context(), stray, datastore.Affinity{State: datastore.Pending})
	must(t, err)
	o.run("", "delete", "ippool/v4-0", "ippool/v4-1", "ipreservation/r", "ipamconfiguration/default").ends(0)

	o.takeCalls()
	for file, used := range map[string][]string{"operator.yaml": o.calls, "viewer.yaml": o.callsOfReaders} {
		if d := cmp.Diff(grantsOf(t, rulesOf(t, file)), slices.Compact(slices.Sorted(slices.Values(withCallsInSpaces(used))))); d != "" {
			t.Errorf("%s: granted against used (-granted +used):\n%s", file, d)
		}
	}
}

// exposeLaunchers adds a Service for all VMs, and a node to which they could migrate.
func exposeLaunchers(t *testing.T) {
	t.Helper()
	node(t, "node-y", "machine-2", true)
	services := server.Core().CoreV1().Services(namespace)
	spec := corev1.ServiceSpec{Selector: map[string]string{"kubevirt.io": "virt-launcher"}, Ports: []corev1.ServicePort{{Port: 7}}}
	_, err := services.Create(t.Context(), &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "vms"}, Spec: spec}, metav1.CreateOptions{})
	must(t, err)
	t.Cleanup(func() { must(t, services.Delete(context.Background(), "vms", metav1.DeleteOptions{})) })
}

// withCallsInSpaces adds the calls that the same commands make for the records of an address space.
func withCallsInSpaces(calls []string) []string {
	all := slices.Clone(calls)
	for _, kind := range []string{v1alpha1.KindBlock, v1alpha1.KindAffinity, v1alpha1.KindHandle} {
		for _, call := range calls {
			if verb, isOfKind := strings.CutSuffix(call, " "+v1alpha1.Resource(kind).Resource); isOfKind {
				all = append(all, verb+" "+v1alpha1.Resource(v1alpha1.KindInSpace(kind)).Resource)
			}
		}
	}
	return all
}

// grantsOf returns each verb and resource of the rules, sorted, in the form of callOf.
func grantsOf(t testing.TB, rules []rbacv1.PolicyRule) (grants []string) {
	t.Helper()
	for _, r := range rules {
		if len(r.APIGroups) != 1 || len(r.ResourceNames) > 1 || len(r.NonResourceURLs) > 0 {
			t.Errorf("a rule that this test does not understand: %v", r)
		}
		for _, resource := range r.Resources {
			if r.APIGroups[0] == calicoGroup {
				resource += "." + calicoGroup
			}
			for _, verb := range r.Verbs {
				grants = append(grants, verb+" "+resource)
			}
		}
	}
	slices.Sort(grants)
	return grants
}

// readOnlyCommands are the commands that the role allod-viewer is for.
var readOnlyCommands = []string{"status", "show", "map", "who-has", "explain", "check"}

// recordedOperator keeps the calls of all its commands, and separately those of readOnlyCommands.
type recordedOperator struct {
	*operator
	proxy                 *proxy
	calls, callsOfReaders []string
}

func (o *recordedOperator) takeCalls() []string {
	calls, _ := o.proxy.take()
	o.calls = append(o.calls, calls...)
	return calls
}

func (o *recordedOperator) run(stdin string, args ...string) result {
	o.t.Helper()
	o.takeCalls()
	r := o.operator.run(stdin, args...)
	if slices.Contains(readOnlyCommands, args[0]) {
		o.callsOfReaders = append(o.callsOfReaders, o.takeCalls()...)
	}
	return r
}

// Without a permission the message names the verb and the resource, and nothing is changed.
func TestNoPermission(t *testing.T) {
	empty(t)
	nobody := account(t, "nobody", []rbacv1.PolicyRule{})
	nobody.run("", "show").ends(1, "an RBAC permission is missing: a ClusterRole bound to this account needs the verb list on ippools in group ipam.allod.io")
	nobody.run("", "delete", "ippool/v4").ends(1, "needs the verb list on ippools")

	var rules []rbacv1.PolicyRule
	for _, r := range granted(t) {
		r.Verbs = slices.DeleteFunc(slices.Clone(r.Verbs), func(v string) bool {
			return v == "create" && slices.Contains(r.Resources, "ipreservations") || v == "delete" && slices.Contains(r.Resources, "ippools")
		})
		rules = append(rules, r)
	}
	some := account(t, "some", rules)
	some.apply(poolManifest("v4", "cidr: 10.64.0.0/24")+apiserver.Manifest(v1alpha1.KindReservation, "r", "reservedCIDRs: [10.64.0.0/28]")).
		ends(1, "nothing was changed", "ipreservation/r: create IPReservation r: ", "needs the verb create on ipreservations")
	if left(t, v1alpha1.KindPool) != 0 {
		t.Error("the pool is stored")
	}
	some.apply(poolManifest("v4", "cidr: 10.64.0.0/24")).ends(0)
	some.run("", "delete", "ippool/v4").ends(1, "nothing was changed", "needs the verb delete on ippools")
	wantCondition(t, "v4", active)

	rules = slices.DeleteFunc(granted(t), func(r rbacv1.PolicyRule) bool { return slices.Contains(r.Resources, "ippools/status") })
	empty(t)
	account(t, "nostatus", rules).apply(poolManifest("v4", "cidr: 10.64.0.0/24")).
		ends(1, "ippool/v4 created", "Every object is stored", "needs the verb patch on ippools/status",
			"ippool/v4 is not active and assigns no IP addresses: NotAdmitted: ").lacks(": : ")
}

// The operators' role of older manifests has no permission to list Leases. It is enough to see
// a collector in the usual namespace. In other cases the commands claim nothing about the
// collector.
func TestOlderRoleOfOperators(t *testing.T) {
	empty(t)
	rules := granted(t)
	for i, r := range rules {
		if slices.Contains(r.Resources, "leases") {
			rules[i].Verbs = []string{"get"}
		}
	}
	older := account(t, "older", rules)
	older.run("", "check").ends(0, "it is unknown whether a collector runs: ", "needs the verbs get and list on the leases allod-gc")
	lease(t, "gc-1", lasting)
	older.run("", "check").ends(0).lacks("collector runs")
}
