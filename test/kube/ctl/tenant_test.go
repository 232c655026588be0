// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/kube/apiserver"
)

const (
	rivals = "rivals" // the namespace of another team
	secret = "s3cr3t" // is in its pods and VMs
)

// kubeVirtRole stands for the part that KubeVirt adds to the role admin. No controller fills that role here, so the spec
// binds its parts.
const kubeVirtRole = `
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: kubevirt-admin},
  rules: [{apiGroups: [kubevirt.io], resources: [virtualmachines, virtualmachineinstances], verbs: ["*"]}]}`

const tenantBinding = `
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {namespace: shop, name: %[1]q},
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: %[1]q}, subjects: [{kind: ServiceAccount, namespace: default, name: tenant}]}`

const networkRole = `
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: read-networks},
  rules: [{apiGroups: [k8s.cni.cncf.io], resources: [network-attachment-definitions], verbs: [get]}]}`

const tenantNetworks = apiserver.NetworksCRD + `---
{apiVersion: k8s.cni.cncf.io/v1, kind: NetworkAttachmentDefinition, metadata: {namespace: shop, name: net},
  spec: {config: '{"cniVersion": "1.0.0", "name": "net", "type": "bridge", "ipam": {"type": "allod", "ipv4Pools": ["v4"]}}'}}`

var _ = Describe("a tenant with allod-tenant and the role admin in its namespace", Ordered, ContinueOnFailure, func() {
	var (
		t             testing.TB
		admin, tenant *operator
		ips           = map[string]netip.Addr{} // by the name of the owner
		mu            sync.Mutex
		calls         []string // of the tenant, for Allod's records
	)
	words := func(line string) []string {
		all := strings.Fields(line)
		for i, word := range all {
			if name, isOwner := strings.CutPrefix(word, "$"); isOwner {
				all[i] = ips[name].String()
			}
		}
		return all
	}
	run := func(o *operator, line string) result {
		GinkgoHelper()
		return o.run("", words(line)...).lacks(secret)
	}

	BeforeAll(func(ctx SpecContext) {
		t = GinkgoTB()
		admin = administrator(t)
		k := kubeVirt(t)
		admin.apply(poolManifest("v4", "cidr: 10.64.0.0/24, blockSize: 28, gateway: first") +
			apiserver.Manifest(v1alpha1.KindReservation, "machines", `hosts: [{mac: "02:00:00:00:00:01", addresses: [10.64.0.200]}]`)).ends(0)
		node(t, "node-a", "machine-a", true)
		node(t, "node-b", "machine-b", true)
		node(t, "node-idle", "machine-c", true)
		lease(t, "gc-1", lasting)
		startReportingAgent(t, "node-a")
		must(t, server.Apply(ctx, []byte(tenantNetworks)))
		DeferCleanup(func(ctx SpecContext) {
			must(t, raw.Resource(apiserver.Networks).Namespace(namespace).Delete(ctx, "net", deleteNow))
			must(t, server.Core().CoreV1().Pods(rivals).DeleteCollection(ctx, deleteNow, everything))
		})

		must(t, server.EnsureNamespace(ctx, metav1.ObjectMeta{Name: rivals, Annotations: map[string]string{"note": secret}}))
		ofRivals := func(p *corev1.Pod) {
			p.Namespace, p.Labels = rivals, map[string]string{"note": secret}
			p.Annotations = map[string]string{"ipam.allod.io/" + secret: secret}
			p.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "PASSWORD", Value: secret}}
		}
		for _, name := range []string{"web", "gone", "their-web", "their-gone"} {
			in, change := namespace, func(*corev1.Pod) {}
			if strings.HasPrefix(name, "their-") {
				in, change = rivals, ofRivals
			}
			o := start(t, "node-a", name, change)
			o.Namespace = in
			ips[name] = add(t, o, 1)[0].Addr
			must(t, server.SetPodStatus(ctx, in, name, corev1.PodRunning, ips[name]))
			if strings.HasSuffix(name, "gone") {
				must(t, server.DeletePod(ctx, in, name))
			}
		}
		var hosts []string
		for in, mac := range map[string]string{namespace: "02:00:00:00:00:02", rivals: "02:00:00:00:00:03"} {
			asks := withAnnotation("k8s.v1.cni.cncf.io/networks", `[{"name": "net", "namespace": "shop", "mac": "`+mac+`"}]`)
			o := start(t, "node-b", "printer", asks, func(p *corev1.Pod) { p.Namespace = in })
			o.Namespace, o.IfName = in, "net1"
			hosts = append(hosts, fmt.Sprintf("{mac: %q, addresses: [%s]}", mac, add(t, o, 1)[0].Addr))
			must(t, server.SetPodStatus(ctx, in, o.Pod, corev1.PodRunning))
		}
		must(t, server.Apply(ctx, []byte(apiserver.Manifest(v1alpha1.KindReservation, "printers", "hosts: ["+strings.Join(hosts, ", ")+"]"))))
		start(t, "node-a", "new")
		start(t, "node-a", "their-new", ofRivals)
		start(t, "node-a", "copy", withAnnotation("ipam.allod.io/ipAddrs", ips["their-web"].String()))
		report(t, start(t, "node-a", "squatter"), corev1.PodRunning, ips["their-web"])

		for _, name := range []string{"db", "stopped", "deleted", "moving"} {
			g := newGuest(t, k, name)
			g.Annotations = nil
			ips[name] = g.start("node-a")
			switch name {
			case "moving":
				g.migrate("node-b")
			case "stopped":
				g.stop()
			case "deleted":
				g.stop()
				must(t, g.Delete(ctx))
			}
		}
		lan := newGuest(t, k, "lan")
		lan.start("node-b")
		lan.add(lan.Pod, "net1")
		waiting := newGuest(t, k, "waiting")
		waiting.Annotations = map[string]string{"ipam.allod.io/ipAddrs": ips["their-web"].String()}
		_, err := waiting.Start(ctx, "node-a")
		must(t, err)
		for _, name := range []string{"their-db", "their-stopped"} {
			vm, err := k.CreateVM(ctx, rivals, name)
			must(t, err)
			t.Cleanup(func() { must(t, vm.Delete(context.Background())) })
			vm.Annotations = map[string]string{"note": secret}
			launcher, err := vm.Start(ctx, "node-b")
			must(t, err)
			g := guest{vm, t, 1}
			ips[name] = g.add(launcher, "net1")
			if name == "their-stopped" {
				g.stop()
			}
		}

		roles := kubeVirtRole
		for _, role := range []string{"system:aggregate-to-view", "system:aggregate-to-edit", "system:aggregate-to-admin", "kubevirt-admin"} {
			roles += fmt.Sprintf(tenantBinding, role)
		}
		must(t, server.GrantRole(ctx, "default", "tenant", "allod-tenant"))
		must(t, server.Apply(ctx, []byte(roles)))
		token, err := server.Token(ctx, "default", "tenant")
		must(t, err)
		tenant, _ = with(t, token).through(func(call string, _ http.ResponseWriter, r *http.Request) bool {
			mu.Lock()
			defer mu.Unlock()
			if strings.HasPrefix(r.URL.Path, "/apis/"+v1alpha1.Group+"/") {
				calls = append(calls, call)
			}
			return false
		})
	})
	BeforeEach(func() { t = GinkgoTB(); admin.t, tenant.t = t, t })

	DescribeTable("gets the administrator's answer, or that it is unknown", func(line string, phrases ...string) {
		text := run(tenant, line)
		AddReportEntry(line, text.out+text.err, ReportEntryVisibilityFailureOrVerbose)
		text.onOneLine().ends(0, phrases...)
		run(tenant, line+" -o yaml").ends(0)
		var whole, own any
		must(t, json.Unmarshal([]byte(admin.run("", words(line+" -o json")...).ends(0).out), &whole))
		must(t, json.Unmarshal([]byte(run(tenant, line+" -o json").ends(0).out), &own))
		Expect(listGuesses("", own, whole)).To(BeEmpty())
	},
		Entry(nil, "explain pod web -n shop", "has the IP", "from pool v4"),
		Entry(nil, "explain pod shop/gone", "does not exist, but still has"),
		Entry(nil, "explain pod shop/new", "is free"),
		Entry(nil, "explain pod shop/copy", "has no IP address", "in use", "rivals/their-web"),
		Entry(nil, "explain pod shop/squatter", "has a problem", "allocated to pod rivals/their-web"),
		Entry(nil, "explain pod shop/nothing", "does not exist"),
		Entry(nil, "explain pod rivals/their-web", "the pod exists is unknown"),
		Entry(nil, "explain pod rivals/their-gone", "the pod exists is unknown"),
		Entry(nil, "explain pod their-new -n rivals", "the pod exists is unknown"),
		Entry(nil, "explain pod web", "the pod exists is unknown"),
		Entry(nil, "explain vm db -n shop", "running on node node-a", "restart: yes", "migration: yes"),
		Entry(nil, "explain vm shop/lan", "running on node node-b", "restart: unknown", "NetworkAttachmentDefinitions"),
		Entry(nil, "explain vm shop/stopped", "stopped", "migration: yes"),
		Entry(nil, "explain vm shop/moving", "migrating from node node-a to node node-b"),
		Entry(nil, "explain vm shop/waiting", "has no IP address", "rivals/their-web"),
		Entry(nil, "explain vm shop/deleted", "does not exist", "Leaked", "if a collector runs"),
		Entry(nil, "explain vm rivals/their-db", "their-db, unknown"),
		Entry(nil, "explain vm rivals/their-stopped", "their-stopped, unknown"),
		Entry(nil, "who-has $web $db $stopped $moving", "In use: the pod exists", "running", "stopped", "migrating"),
		Entry(nil, "who-has $gone $deleted", "unknown whether it still runs", "the VM was deleted"),
		Entry(nil, "who-has $their-web $their-gone $their-db $their-stopped", "unknown whether the pod exists", "unknown whether the VM exists"),
		Entry(nil, "who-has 10.64.0.200 10.64.0.201 192.0.2.1", "reserved for", "is free", "not managed"),
		Entry(nil, "who-has 02:00:00:00:00:02", "is the MAC address of pod shop/printer"),
		Entry(nil, "who-has 02:00:00:00:00:03 02:00:00:00:00:01", "It is not known", "rivals/printer"),
		Entry(nil, "show addresses -n shop", "shop/web"),
		Entry(nil, "show addresses -A", "shop/web", "rivals/their-web"),
		Entry(nil, "show addresses --node node-idle", "unknown whether node"),
		Entry(nil, "show addresses --free"),
		Entry(nil, "show borrowed -A"),
		Entry(nil, "show pools", "v4"),
		Entry(nil, "show blocks", "node-a"),
		Entry(nil, "show reservations", "machines"),
		Entry(nil, "show tunnels", "not compared"),
		Entry(nil, "show tunnels --node node-idle", "not compared"),
		Entry(nil, "show configuration", "nodeNetwork"),
	)

	It("gets the other formats of show", func() {
		for _, subject := range []string{"addresses -A", "pools", "blocks", "reservations"} {
			for _, format := range []string{"wide", "csv", "netbox"} {
				run(tenant, "show "+subject+" -o "+format).ends(0)
			}
		}
		run(tenant, "show addresses -A -o csv").ends(0, "running, pod virt-launcher-db-", "stopped", "02:00:00:00:00:02").lacks("02:00:00:00:00:03")
	})

	It("gets a prediction for a VM on a LAN once it may read the network", func(ctx SpecContext) {
		must(t, server.Apply(ctx, fmt.Appendf(nil, networkRole+tenantBinding, "read-networks")))
		run(tenant, "explain vm shop/lan").ends(0, "restart: yes").lacks("NetworkAttachmentDefinition")
	})

	It("has used every permission of the role, and no other for Allod's records", func() {
		mu.Lock()
		defer mu.Unlock()
		Expect(slices.Compact(slices.Sorted(slices.Values(withCallsInSpaces(calls))))).To(Equal(grantsOf(t, rulesOf(t, "tenant.yaml"))))
		Expect(rulesOf(t, "tenant.yaml")).To(HaveEach(HaveField("APIGroups", []string{v1alpha1.Group})))
	})

	It("learns which role another command needs", func() {
		run(tenant, "status").ends(3, "allod-viewer")
		run(tenant, "check").ends(0, "Not checked", "allod-viewer")
		run(tenant, "release $gone").ends(1, "allod-operator")
		run(tenant, "release --force $web").ends(1, "allod-operator")
		run(tenant, "who-has $web --at 2020-01-01T00:00:00Z").onOneLine().ends(0, "It is not known", "allod-troubleshooter")
	})

	It("is advised to ask for the role while it has none", func() {
		without := account(t, "nobody", []rbacv1.PolicyRule{})
		for _, line := range []string{"show", "who-has $web", "explain pod shop/web", "explain vm shop/db"} {
			run(without, line).ends(1, "allod-tenant")
		}
	})
})

// listGuesses returns the values in a tenant's JSON that differ from the administrator's, and do not say that something is
// unknown. The tenant's document may lack values, and the last clauses of a text.
func listGuesses(path string, own, whole any) (guesses []string) {
	switch own := own.(type) {
	case map[string]any:
		other, _ := whole.(map[string]any)
		if what, _ := own["what"].(string); isAboutTheUnknown(what) {
			return nil
		}
		for key, value := range own {
			isOfUnknown := key == "incomplete" || (key == "verdict" && own["reason"] == "OwnerNotKnown") // what is unknown is kept
			isHint := key == "action" && other != nil && other[key] == nil
			if !isOfUnknown && !isHint {
				guesses = append(guesses, listGuesses(path+"."+key, value, other[key])...)
			}
		}
	case []any:
		others, _ := whole.([]any)
		for _, item := range own {
			fewest := listGuesses(path, item, nil)
			for _, other := range others {
				if found := listGuesses(path, item, other); len(found) < len(fewest) {
					fewest = found
				}
			}
			guesses = append(guesses, fewest...)
		}
	default:
		text, isText := own.(string)
		wholeText, _ := whole.(string)
		isShorter := isText && (text == "" || strings.HasPrefix(wholeText, strings.TrimSuffix(text, ".")+"; ") || strings.HasPrefix(wholeText, text+". "))
		if own != whole && !isShorter && !isAboutTheUnknown(text) {
			return []string{fmt.Sprintf("%s is %v, and not %v", path, own, whole)}
		}
	}
	return guesses
}

func isAboutTheUnknown(text string) bool {
	return slices.ContainsFunc([]string{"unknown", "notknown", "not known", "forbidden", "permission", "need the roles", "in allod's records."}, func(word string) bool {
		return strings.Contains(strings.ToLower(text), word)
	})
}
