// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

var _ = Describe("The protecting policies", Ordered, func() {
	const (
		helm     = "helm -n kube-system "
		newer    = helm + "upgrade allod allod-*.tgz --no-hooks --set podNetwork=true"
		hasField = "kubectl get ippools.ipam.allod.io routed -o jsonpath={.spec.podNetwork}"
		olderCRD = "helm template released.tgz -s templates/crds.yaml | kubectl apply --server-side --force-conflicts --dry-run=server -f - 2>&1 || true"
	)
	var w workstation
	BeforeAll(func(ctx SpecContext) {
		w = newHelmWorkstation(ctx)
		w.run(ctx, helm+"install allod released.tgz --no-hooks; "+newer)
		w.run(ctx, `echo '{"apiVersion": "ipam.allod.io/v1alpha1", "kind": "IPPool", "metadata": {"name": "routed"}, "spec": {"cidr": "10.9.0.0/24"}}' | kubectl create -f -`)
		w.mark(ctx, "routed")
	})

	It("refuse an older CRD only if a pool would lose a field that the chart does not set again", func(ctx SpecContext) {
		Eventually(ctx, w.run).WithArguments(olderCRD).Should(ContainSubstring("pool routed would lose"))
		w.run(ctx, "kubectl annotate ippools.ipam.allod.io routed ipam.allod.io/inherited=gateway,podNetwork")
		Eventually(ctx, w.run).WithArguments(olderCRD).ShouldNot(ContainSubstring("would lose"))
		w.run(ctx, "kubectl annotate ippools.ipam.allod.io routed ipam.allod.io/inherited-")
		Eventually(ctx, w.run).WithArguments(olderCRD).Should(ContainSubstring("pool routed would lose"))
	})

	It("refuse an older CRD while a reservation has a namespaceSelector", func(ctx SpecContext) {
		const reservation = `{"apiVersion": "ipam.allod.io/v1alpha1", "kind": "IPReservation", "metadata": {"name": "vms"},
			"spec": {"namespaceSelector": "team=a", "hosts": [{"mac": "02:00:00:00:00:01", "addresses": ["10.9.0.9"]}]}}`
		w.run(ctx, "echo '"+reservation+"' | kubectl create -f -")
		Eventually(ctx, w.run).WithArguments(olderCRD).Should(ContainSubstring("reservation vms would lose settings in spec.namespaceSelector"))
		w.run(ctx, `kubectl patch ipreservations.ipam.allod.io vms --type merge -p '{"spec":{"namespaceSelector":null}}'`)
		Eventually(ctx, w.run).WithArguments(olderCRD).ShouldNot(ContainSubstring("reservation vms"))
	})

	It("keep that field in helm rollback, and on the manual's way back", func(ctx SpecContext) {
		Expect(w.run(ctx, "! "+helm+"rollback allod 1 --no-hooks 2>&1")).To(ContainSubstring("crds.enabled=false"))
		w.run(ctx, newer)
		w.run(ctx, helm+"upgrade allod released.tgz --no-hooks --set crds.enabled=false")
		Expect(w.run(ctx, hasField)).To(Equal("true"))
		Expect(w.run(ctx, "kubectl -n kube-system get daemonsets -o name")).To(Equal("daemonset.apps/allod-agent\n"))
	})

	It("outlast helm uninstall and a repeated deletion of the manifests", func(ctx SpecContext) {
		w.run(ctx, newer)
		w.run(ctx, helm+"uninstall allod --no-hooks")
		w.download(ctx, today)
		for range 2 {
			Expect(w.run(ctx, "! kubectl delete -f install.yaml 2>&1")).To(ContainSubstring("allow-deletion"))
		}
		Expect(w.run(ctx, "kubectl get validatingadmissionpolicies,validatingadmissionpolicybindings -o name | grep -c allod-protect-")).To(Equal("6\n"))
		Expect(w.run(ctx, hasField)).To(Equal("true"))
	})
})
