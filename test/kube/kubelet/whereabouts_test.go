// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/kubeadm"
	"github.com/allod/allod/test/fixture/suite"
)

const whereaboutsPage = "from-whereabouts.md"

// setOnLAN is a StatefulSet on the tutorial's network. The arguments of the format are its name, its namespace and its replicas.
const setOnLAN = `
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: %[1]s, namespace: %[2]s }
spec:
  replicas: %[3]d
  selector: { matchLabels: { app: %[1]s } }
  template:
    metadata:
      labels: { app: %[1]s }
      annotations: { k8s.v1.cni.cncf.io/networks: default/lan }
    spec:
      containers: [{ name: c, image: nginx, imagePullPolicy: Never }]
`

func (h kubeadmHost) startSetOnLAN(ctx context.Context, namespace, name string, replicas int) {
	GinkgoHelper()
	h.write("/var/lib/set.yaml", fmt.Sprintf(setOnLAN, name, namespace, replicas))
	h.run(ctx, "kubectl apply -f /var/lib/set.yaml", "kubectl -n "+namespace+" rollout status --timeout 5m statefulset/"+name)
}

// lanPod is a pod on the LAN. Its container changes if the pod restarts.
type lanPod struct {
	ip        netip.Addr
	container string
}

// inspectLANPods returns the pods with these names, which have the form NAMESPACE/NAME. It reads their IPs from
// the kernel, and expects that the IPs differ and that the router reaches each.
func (h kubeadmHost) inspectLANPods(ctx context.Context, router *fixture.Netns, names ...string) map[string]lanPod {
	GinkgoHelper()
	pods, owners := map[string]lanPod{}, map[netip.Addr]string{}
	for _, name := range names {
		pod := "-n " + strings.Replace(name, "/", " ", 1)
		ip := findLANAddress(h.await(ctx, "kubectl exec "+pod+" -- /busybox ip address show net1"))
		Expect(owners).NotTo(HaveKey(ip), "the IP of %s", name)
		owners[ip] = name
		pods[name] = lanPod{ip, h.run(ctx, "kubectl get pod "+pod+" -o jsonpath={.status.containerStatuses[0].containerID}")}
		Eventually(ctx, router.Run, patience, time.Second).WithArguments("timeout 3 busybox wget -q -O - http://" + ip.String()).Should(ContainSubstring("hello"))
	}
	return pods
}

// expectNetworkAsPrinted expects that the cluster has the network of a section, and then applies it as a GitOps tool would.
func (h kubeadmHost) expectNetworkAsPrinted(ctx context.Context, heading string) {
	GinkgoHelper()
	const config = " -f lan.yaml -o jsonpath={.spec.config}"
	h.write("/var/lib/release/lan.yaml", manualExample(whereaboutsPage, heading))
	Expect(h.run(ctx, "kubectl get"+config)).To(MatchJSON(h.run(ctx, "kubectl create --dry-run=client"+config)))
	h.run(ctx, "kubectl apply -f lan.yaml")
}

// `make test-kubeadm` selects this spec by the first word of its name.
var _ = Describe("kubeadm makes a cluster with whereabouts, where", func() {
	It("the tutorial migrates, goes back and finishes, while the pods keep their IPs", func(ctx SpecContext) {
		const before, migrate, after = "The example", "5. Migrate", "6. Update your manifests"
		underlay := suite.Must(workspace.NewUnderlay(ctx, "replace"))
		Expect(underlay.CarryPods(ctx, true)).To(Succeed()) // The other plugin has no tunnel.
		admin, worker := newKubeadmHost(ctx, underlay, nodeName), newKubeadmHost(ctx, underlay, "node-b")
		admin.initCluster(ctx, worker)
		installOtherNetwork(ctx, admin, worker)
		router := connectLAN(ctx, admin, worker)
		takeRelease(ctx, admin, worker)
		Expect(kubeadm.InstallWhereabouts(ctx, admin.machine, worker.machine)).To(Succeed())
		admin.write("/var/lib/release/lan.yaml", manualExample(whereaboutsPage, before))
		admin.run(ctx, "kubectl apply -f lan.yaml", "kubectl taint node "+nodeName+" node-role.kubernetes.io/control-plane-")
		admin.startSetOnLAN(ctx, "default", "web", 2)

		names := []string{"default/web-0", "default/web-1"}
		pods := admin.inspectLANPods(ctx, router, names...)
		// follow also expects that the section leaves all pods running with their IPs.
		follow := func(heading string, newPods ...string) string {
			GinkgoHelper()
			By(heading)
			out := admin.follow(ctx, whereaboutsPage, heading)
			names = append(names, newPods...)
			now := admin.inspectLANPods(ctx, router, names...)
			for name, pod := range pods {
				Expect(now).To(HaveKeyWithValue(name, pod))
			}
			pods = now
			return out
		}
		follow("1. Install Allod")
		follow("4. Do a dry run")
		admin.expectNetworkAsPrinted(ctx, before)
		follow(migrate)
		follow(after)
		admin.expectNetworkAsPrinted(ctx, after)
		records := follow("7. Start a new pod", "default/new")
		for name, pod := range pods {
			Expect(records).To(MatchRegexp(`(?m)^%s +allocated +%s `, pod.ip, name))
		}

		follow("Go back to whereabouts")
		admin.expectNetworkAsPrinted(ctx, before)
		admin.run(ctx, "kubectl create namespace shop")
		admin.startSetOnLAN(ctx, "shop", "db", 1) // whereabouts must not give it the IP that Allod has allocated

		follow(migrate, "shop/db-0")
		admin.expectNetworkAsPrinted(ctx, after)
		follow("8. Finish the migration")

		By("replacing the old pods, of which one is made sticky as the warning advises")
		admin.run(ctx, "kubectl annotate namespace shop ipam.allod.io/sticky=Retain")
		admin.await(ctx, "kubectl allod explain pod db-0 -n shop | grep -F ' keeps "+pods["shop/db-0"].ip.String()+" '")
		admin.run(ctx, "kubectl -n shop rollout restart statefulset/db", "kubectl -n shop rollout status --timeout 5m statefulset/db")
		Expect(admin.follow(ctx, whereaboutsPage, "9. Replace the old pods")).To(MatchRegexp(`(?m)^default +web-0 +20\S+ +default/lan$`))
		replaced := admin.inspectLANPods(ctx, router, names...)
		for _, name := range []string{"default/web-0", "default/web-1", "shop/db-0"} {
			Expect(replaced[name].container).NotTo(Equal(pods[name].container), name)
		}
		Expect(replaced["shop/db-0"].ip).To(Equal(pods["shop/db-0"].ip))
		pods = replaced

		for _, h := range []kubeadmHost{admin, worker} {
			h.run(ctx, "rm -r "+binDir+"/whereabouts "+confDir+"/whereabouts.d")
		}
		follow("10. Uninstall whereabouts")
		admin.run(ctx, "kubectl delete pod new --timeout 2m", "kubectl allod status --wait")
		Eventually(ctx, admin.try, patience, time.Second).WithArguments("kubectl allod show addresses -A").
			Should(WithTransform(func(out string) int { return strings.Count(out, " allocated ") }, Equal(3)), "the IPs of the old pods must be released")
		admin.run(ctx, "kubectl allod check")
	})
})
