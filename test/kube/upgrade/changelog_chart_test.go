// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"context"
	"os"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
)

// newHelmWorkstation returns the administrator of a cluster without nodes, so Helm must skip the chart's hooks.
// The directory has today's chart under its own name, and the released chart as released.tgz.
func newHelmWorkstation(ctx context.Context, serverFlags ...string) workstation {
	GinkgoHelper()
	work := must(fixture.OpenWorkspace())
	DeferCleanup(work.Close)
	server := must(apiserver.Start(ctx, work.Dir, append(serverFlags, "--allow-privileged")...))
	DeferCleanup(server.Stop)
	w := workstation{must(server.Workstation(GinkgoT().TempDir(), map[string]string{"helm": must(apiserver.Program("HELM", "helm"))}))}
	w.run(ctx, `cp "$TODAY"/allod-*.tgz .; cp "$RELEASED"/allod-*.tgz released.tgz`,
		"TODAY="+os.Getenv("ALLOD_RELEASE"), "RELEASED="+os.Getenv("ALLOD_RELEASED_CHART"))
	return w
}

// saveValues writes the Helm values that a step prints.
func (w workstation) saveValues(s step) {
	GinkgoHelper()
	Expect(os.WriteFile(filepath.Join(string(w.home), "step.yaml"), []byte(suite.ManualBlock(s.read(), "yaml")), 0o600)).To(Succeed())
}

// readChartPools returns the specs that the hook of the installed chart would apply, by the names of their pools.
func (w workstation) readChartPools(ctx context.Context) map[string]v1alpha1.IPPoolSpec {
	GinkgoHelper()
	specs := map[string]v1alpha1.IPPoolSpec{}
	for _, hook := range must(apiserver.Decode([]byte(w.run(ctx, "helm get hooks allod -n kube-system")))) {
		file, _, _ := unstructured.NestedString(hook.Object, "data", "values.yaml")
		var objects []v1alpha1.IPPool
		Expect(yaml.Unmarshal([]byte(file), &objects)).To(Succeed())
		for _, o := range objects {
			if o.Kind == v1alpha1.KindPool {
				specs[o.Name] = o.Spec
			}
		}
	}
	return specs
}

var _ = Describe("After the changelog's steps, the chart", Ordered, ContinueOnFailure, func() {
	const (
		install = "helm install allod released.tgz -n kube-system --no-hooks "
		upgrade = "helm upgrade allod allod-*.tgz -n kube-system --no-hooks --reset-then-reuse-values "
		// The agent has this capability only for the pod network.
		isPodNetwork = "NET_ADMIN"
	)
	var w workstation
	BeforeAll(func(ctx SpecContext) { w = newHelmWorkstation(ctx) })
	AfterEach(func(ctx SpecContext) { w.run(ctx, "helm uninstall allod -n kube-system --no-hooks") })

	It("still owns the CRDs, and marks a pool without a tunnel and NAT", func(ctx SpecContext) {
		w.run(ctx, install+"--set podCIDR=10.64.0.0/16,tunnelMode=None,natOutgoing=false")
		w.take(ctx, stepMark, "helm template")
		const crd = "kubectl get crd ippools.ipam.allod.io --show-managed-fields -o json | jq -r "
		Expect(w.run(ctx, crd+"'.spec.versions[0].schema.openAPIV3Schema.properties.spec.properties.podNetwork.type'")).To(Equal("boolean\n"))
		w.run(ctx, upgrade)
		// A second manager would make Helm refuse the next version of the CRD.
		Expect(w.run(ctx, crd+`'.metadata.managedFields[] | select(.subresource == null) | "\(.manager) \(.operation)"'`)).To(Equal("helm Apply\n"))
		Expect(w.readChartPools(ctx)).To(HaveKeyWithValue("default-v4", HaveField("PodNetwork", true)))
	})

	It("keeps the tunnel and NAT of a pool with its own gateway and ranges", func(ctx SpecContext) {
		const ownFields = `'pools.databases={"cidr": "10.66.0.0/24", "gateway": "10.66.0.1", "ranges": [{"addresses": ["10.66.0.128/25"]}]}'`
		w.run(ctx, install+"--set podCIDR=10.64.0.0/16,pools.more.cidr=10.65.0.0/16 --set-json "+ownFields)
		before := w.readChartPools(ctx)["databases"]
		Expect(w.take(ctx, stepValues, "helm get values")).To(ConsistOf("databases"))
		w.saveValues(stepValues)
		w.run(ctx, upgrade+"-f step.yaml")
		Expect(before.NATOutgoing).To(BeTrue())
		Expect(w.readChartPools(ctx)).To(HaveKeyWithValue("databases", And(HaveField("VXLANMode", before.VXLANMode), HaveField("NATOutgoing", true))))
	})

	It("stays the pod network, also where it cannot see the cluster", func(ctx SpecContext) {
		w.run(ctx, install)
		w.run(ctx, upgrade)
		Expect(w.run(ctx, "kubectl -n kube-system get daemonset allod-agent -o yaml")).To(ContainSubstring(isPodNetwork))

		const render = "helm template allod allod-*.tgz -n kube-system "
		w.saveValues(stepArgoCD)
		Expect(w.run(ctx, render)).NotTo(ContainSubstring(isPodNetwork))
		Expect(w.run(ctx, render+"-f step.yaml")).To(ContainSubstring(isPodNetwork))
	})

	It("adds the enforcer unless the step prevents it, and removes it on the way back", func(ctx SpecContext) {
		const listSets, enforcer = "kubectl -n kube-system get daemonsets -o name", "allod-network-policy"
		w.run(ctx, install+"--set podCIDR=10.64.0.0/16")
		w.run(ctx, `echo '{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "dormant"}}' | kubectl create -f -`)
		Expect(w.take(ctx, stepPolicies, "get networkpolicies")).To(ContainElement(ContainSubstring("dormant")))
		w.run(ctx, upgrade)
		Expect(w.run(ctx, listSets)).To(ContainSubstring(enforcer))
		w.run(ctx, "helm upgrade allod released.tgz -n kube-system --no-hooks --reset-then-reuse-values --set crds.enabled=false")
		Expect(w.run(ctx, listSets)).NotTo(ContainSubstring(enforcer))
		w.run(ctx, upgrade+"--set "+stepPolicies.findQuotation("networkPolicy.enabled="))
		Expect(w.run(ctx, listSets)).NotTo(ContainSubstring(enforcer))
	})

	It("stays beside another CNI plugin on the way back", func(ctx SpecContext) {
		w.run(ctx, "helm install allod allod-*.tgz -n kube-system --no-hooks")
		w.run(ctx, "helm upgrade allod released.tgz -n kube-system --no-hooks --set crds.enabled=false --set "+stepBack.findQuotation("podNetwork="))
		Expect(w.run(ctx, "kubectl -n kube-system get daemonset allod-agent -o yaml")).NotTo(ContainSubstring(isPodNetwork))
	})
})

// From Kubernetes 1.36 on, both charts take the stable API, and the step's command prints nothing.
var _ = It("After the changelog's steps, the policy for VMs stays on a cluster with the beta API", func(ctx SpecContext) {
	w := newHelmWorkstation(ctx, "--feature-gates=MutatingAdmissionPolicy=true", "--runtime-config=admissionregistration.k8s.io/v1beta1=true")
	w.run(ctx, `echo '{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "kubevirts.kubevirt.io"},
		"spec": {"group": "kubevirt.io", "scope": "Namespaced", "names": {"kind": "KubeVirt", "plural": "kubevirts"},
		"versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object"}}}]}}' | kubectl create -f -`)
	Eventually(ctx, func() string { return w.run(ctx, "kubectl api-versions") }).Should(ContainSubstring("kubevirt.io/v1"))
	w.run(ctx, "helm install allod released.tgz -n kube-system --no-hooks --set podCIDR=10.64.0.0/16")

	upgrade := "helm upgrade allod allod-*.tgz -n kube-system --no-hooks --reset-then-reuse-values"
	if isBeta := w.take(ctx, stepBetaPolicy, "helm get manifest")[0] != ""; isBeta {
		Expect(w.run(ctx, "! "+upgrade+" 2>&1")).To(ContainSubstring("vmEndpointsPolicy"))
		upgrade += " --set " + stepBetaPolicy.findQuotation("vmEndpointsPolicy=")
	}
	w.run(ctx, upgrade)
	w.run(ctx, "kubectl get mutatingadmissionpolicies allod-vm-endpoints")
})
