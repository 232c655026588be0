// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
)

// helmCluster is an API server without nodes, so Helm must skip the chart's hooks. The chart is in the administrator's directory.
type helmCluster struct {
	server *apiserver.Server
	admin  apiserver.Workstation
	root   string
}

const helmInstall = "helm upgrade --install allod allod-*.tgz -n kube-system --no-hooks "

func startHelmCluster(ctx context.Context, flags ...string) helmCluster {
	GinkgoHelper()
	server := suite.Must(apiserver.Start(ctx, GinkgoT().TempDir(), append(flags, "--allow-privileged")...))
	DeferCleanup(server.Stop)
	tools := map[string]string{"helm": suite.Must(apiserver.Program("HELM", "helm"))}
	c := helmCluster{server, suite.Must(server.Workstation(GinkgoT().TempDir(), tools)), suite.Must(fixture.ModuleRoot(ctx))}
	c.run(ctx, "cp '"+os.Getenv("ALLOD_RELEASE")+"'/allod-*.tgz .; kubectl create namespace shop; kubectl -n shop create serviceaccount default")
	return c
}

func (c helmCluster) run(ctx context.Context, script string) string {
	GinkgoHelper()
	out, err := c.admin.Command(ctx, script).CombinedOutput()
	Expect(err).NotTo(HaveOccurred(), "%s\n%s", script, out)
	return string(out)
}

func (c helmCluster) save(name, text string) {
	GinkgoHelper()
	Expect(os.WriteFile(filepath.Join(string(c.admin), name), []byte(text), 0o600)).To(Succeed())
}

func (c helmCluster) readBlock(page, heading, language string) string {
	GinkgoHelper()
	return suite.ManualBlock(suite.ManualSection(c.root, page, heading), language)
}

// launcherWith returns a launcher pod whose networks are written as KubeVirt writes them. Each is NAMESPACE/NAME.
func launcherWith(networks ...string) *corev1.Pod {
	pod := apiserver.Pod("", metav1.ObjectMeta{Name: "vm", Namespace: "shop", Labels: map[string]string{"kubevirt.io": "virt-launcher"}})
	var entries []string
	for _, network := range networks {
		namespace, name, _ := strings.Cut(network, "/")
		entries = append(entries, fmt.Sprintf(`{"name":%q,"namespace":%q,"mac":"02:00:00:00:10:21","interface":"net1"}`, name, namespace))
	}
	if len(entries) > 0 {
		pod.Annotations = map[string]string{"k8s.v1.cni.cncf.io/networks": "[" + strings.Join(entries, ",") + "]"}
	}
	return pod
}

// admitDNS returns the DNS settings that a pod would be stored with.
func (c helmCluster) admitDNS(ctx context.Context, pod *corev1.Pod) (string, error) {
	stored, err := c.server.Core().CoreV1().Pods(pod.Namespace).Create(ctx, pod, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
	if err != nil || stored.Spec.DNSConfig == nil {
		return string(stored.Spec.DNSPolicy), err
	}
	return fmt.Sprint(stored.Spec.DNSPolicy, " ", stored.Spec.DNSConfig.Nameservers, stored.Spec.DNSConfig.Searches), nil
}

func (c helmCluster) awaitDNS(ctx context.Context, pod *corev1.Pod, want string) {
	GinkgoHelper()
	Eventually(ctx, c.admitDNS).WithArguments(pod).WithTimeout(fixture.Patience).WithPolling(100 * time.Millisecond).Should(Equal(want))
}

var _ = Describe("With the chart,", Ordered, ContinueOnFailure, func() {
	const (
		group     = "admissionregistration.k8s.io"
		unchanged = string(corev1.DNSClusterFirst)
		lanDNS    = "None [192.168.10.2 192.168.10.3] [example.com]"
	)
	var c helmCluster
	BeforeAll(func(ctx SpecContext) {
		c = startHelmCluster(ctx, "--feature-gates=MutatingAdmissionPolicy=true", "--runtime-config="+group+"/v1beta1=true")
	})

	expectDNSOfTheManual := func(ctx context.Context) {
		GinkgoHelper()
		c.awaitDNS(ctx, launcherWith("shop/vm-lan"), lanDNS)
		Expect(c.admitDNS(ctx, launcherWith("shop/storage", "shop/old-lan"))).To(Equal(lanDNS))
		noVM, ownDNS := launcherWith("shop/vm-lan"), launcherWith("shop/vm-lan")
		noVM.Labels, ownDNS.Spec.DNSConfig = nil, &corev1.PodDNSConfig{Nameservers: []string{"10.0.0.53"}}
		Expect(c.admitDNS(ctx, ownDNS)).To(Equal(unchanged + " [10.0.0.53] []"))
		for _, pod := range []*corev1.Pod{noVM, launcherWith(), launcherWith("shop/vm-lan2", "shop/a-vm-lan", "shop2/vm-lan")} {
			Expect(c.admitDNS(ctx, pod)).To(Equal(unchanged), "%v", pod.Annotations)
		}
	}

	It("the manual's value vmDNS does what the manual's policy does", func(ctx SpecContext) {
		const page, withHelm, withoutHelm = "vm-import.md", "4. Set the DNS servers for the network", "Without Helm"
		c.run(ctx, helmInstall)
		c.save("dns-values.yaml", c.readBlock(page, withHelm, "yaml"))
		c.run(ctx, strings.TrimSpace(c.readBlock(page, withHelm, "sh"))+" --no-hooks")
		expectDNSOfTheManual(ctx)

		c.run(ctx, helmInstall+"--reset-values")
		c.awaitDNS(ctx, launcherWith("shop/vm-lan"), unchanged)

		policy := c.readBlock(page, withoutHelm, "yaml")
		if !strings.Contains(c.run(ctx, "kubectl get --raw /apis/"+group+"/v1"), "MutatingAdmissionPolicy") {
			policy = strings.ReplaceAll(policy, group+"/v1\n", group+"/v1beta1\n")
		}
		c.save("vm-dns.yaml", policy)
		c.run(ctx, c.readBlock(page, withoutHelm, "sh"))
		DeferCleanup(func(ctx SpecContext) { c.run(ctx, "kubectl delete -f vm-dns.yaml") })
		expectDNSOfTheManual(ctx)
	})

	It("vmDNS takes a name as text, and in every namespace unless it has one", func(ctx SpecContext) {
		const install = helmInstall + "--reset-values --set 'vmDNS.networks={vlan.7},vmDNS.nameservers={10.0.0.2}' "
		c.run(ctx, install)
		c.awaitDNS(ctx, launcherWith("office/vlan.7"), "None [10.0.0.2] []")
		Expect(c.admitDNS(ctx, launcherWith("office/vlan-7", "office/vlan.70", "vlan.7/lan"))).To(Equal(unchanged))
		c.run(ctx, install+"--set 'vmDNS.searches={Corp.Example.com.}'")
		c.awaitDNS(ctx, launcherWith("shop/vlan.7"), "None [10.0.0.2] [corp.example.com.]")
	})

	It("the examples for Argo CD and Flux set the DNS servers of VMs", func(ctx SpecContext) {
		const page = "distributions.md"
		for heading, path := range map[string][]string{"Argo CD": {"spec", "source", "helm", "valuesObject"}, "Flux": {"spec", "values"}} {
			objects := suite.Must(apiserver.Decode([]byte(c.readBlock(page, heading, "yaml"))))
			values, exists, _ := unstructured.NestedMap(objects[len(objects)-1].Object, path...)
			Expect(exists).To(BeTrue())
			c.save("values.json", string(suite.Must(json.Marshal(values))))
			c.run(ctx, helmInstall+"--reset-values")
			c.awaitDNS(ctx, launcherWith("shop/vm-lan"), unchanged)
			c.run(ctx, helmInstall+"-f values.json")
			c.awaitDNS(ctx, launcherWith("shop/vm-lan"), "None [192.168.10.2] []")
		}
	})
})
