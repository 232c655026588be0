// SPDX-License-Identifier: Apache-2.0

//go:build integration

package movein

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/test/fixture"
)

const (
	flannelConflist = "10-flannel.conflist"
	movedConflist   = "10-flannel-moved.conflist"
	flannelNetwork  = "cbr0"
)

// flannelSetup is Flannel from its own manifest.
type flannelSetup struct {
	set      *appsv1.DaemonSet
	config   *corev1.ConfigMap
	netConf  fixture.Object
	iptables string // the host's kind: "nft" or "legacy"
}

// installFlannel applies Flannel's manifest. netConf has the changes to its net-conf.json.
func (c *cluster) installFlannel(iptables string, netConf fixture.Object) {
	GinkgoHelper()
	manifest := must(os.ReadFile(filepath.Join(flannelBin, "kube-flannel.yml")))
	Expect(c.Server.Apply(c.ctx, manifest)).To(Succeed())
	f := &flannelSetup{set: objectIn[appsv1.DaemonSet](manifest, "DaemonSet"), config: objectIn[corev1.ConfigMap](manifest, "ConfigMap"), iptables: iptables}
	Expect(json.Unmarshal([]byte(f.config.Data["net-conf.json"]), &f.netConf)).To(Succeed())
	f.netConf, c.flannel = fixture.Merge(f.netConf, netConf), f
	c.setNetConf(f.netConf)

	// The controller of DaemonSets ends the pod of a node that the nodeSelector no longer matches.
	_, informer := cache.NewInformerWithOptions(cache.InformerOptions{
		ObjectType: &corev1.Node{}, ListerWatcher: cache.NewListWatchFromClient(c.Core.CoreV1().RESTClient(), "nodes", "", fields.Everything()),
		Handler: cache.ResourceEventHandlerFuncs{UpdateFunc: func(_, o any) {
			defer GinkgoRecover()
			object := o.(*corev1.Node)
			set, err := c.Core.AppsV1().DaemonSets(f.set.Namespace).Get(c.ctx, f.set.Name, metav1.GetOptions{})
			if err == nil && object.Labels["ipam.allod.io/flannel"] != "" && !labels.SelectorFromSet(set.Spec.Template.Spec.NodeSelector).Matches(labels.Set(object.Labels)) {
				Expect(set.Spec.UpdateStrategy.Type).To(Equal(appsv1.OnDeleteDaemonSetStrategyType), "the controller would restart every flanneld")
				c.node(object.Name).stopFlannel()
			}
		}},
	})
	c.background(func() { informer.RunWithContext(c.ctx) })
}

func (c *cluster) setNetConf(netConf fixture.Object) {
	GinkgoHelper()
	patch := must(json.Marshal(fixture.Object{"data": fixture.Object{"net-conf.json": string(must(json.Marshal(netConf)))}}))
	must(c.Core.CoreV1().ConfigMaps(c.flannel.config.Namespace).Patch(c.ctx, c.flannel.config.Name, types.MergePatchType, patch, metav1.PatchOptions{}))
}

// addFlannelNode adds a node, and starts flanneld on it.
func (c *cluster) addFlannelNode() *node {
	GinkgoHelper()
	n, f := c.addNode(), c.flannel
	Expect(n.flannelFiles().Prepare(must(json.Marshal(f.netConf)), f.iptables)).To(Succeed())
	n.sh("echo 1 > /proc/sys/net/ipv4/conf/all/rp_filter") // the hardest case
	n.startFlannel()
	return n
}

func (n *node) flannelFiles() fixture.Flannel {
	return fixture.Flannel{Bin: flannelBin, Node: n.Name, Dir: n.Dir()}
}

// startFlannel does the work of Flannel's pod: it writes the network configuration, and runs flanneld.
func (n *node) startFlannel() {
	GinkgoHelper()
	c, f, files := n.c, n.c.flannel, n.flannelFiles()
	n.write(flannelConflist, string(must(files.Conflist(f.config.Data["cni-conf.json"]))))

	Expect(n.Line.Kubeconfig(files.Kubeconfig(), must(c.Server.Token(c.ctx, f.set.Namespace, "flannel")))).To(Succeed())
	pod := podOf(f.set, n)
	pod.Spec.PriorityClassName = ""
	_ = os.Remove(files.SubnetFile())
	p := must(fixture.LaunchIn(n.Netns, files.Command(pod.Spec.Containers[0].Args), n.path(fmt.Sprint("flannel/log-", c.serial.Add(1)))))
	n.flanneld.Store(p)
	c.background(func() {
		<-c.ctx.Done()
		p.Kill()
	})
	c.setRunning(must(c.Core.CoreV1().Pods(pod.Namespace).Create(c.ctx, pod, metav1.CreateOptions{})))
	Eventually(func() string {
		Expect(p.Ended()).To(Succeed())
		return p.LastLines(100)
	}).Should(ContainSubstring("Waiting for all goroutines to exit"))
}

// stopFlannel ends flanneld as a kubelet does, and then its Pod.
func (n *node) stopFlannel() {
	if p := n.flanneld.Swap(nil); p != nil {
		Expect(syscall.Kill(p.PID, syscall.SIGTERM)).To(Succeed())
		Eventually(p.Done()).Should(BeClosed())
		pod := podOf(n.c.flannel.set, n)
		n.c.deletePod(pod.Namespace, pod.Name)
	}
}

// hasNoFlannel checks that links, routes, rules and files of Flannel are gone (cases X2, X3).
func (n *node) hasNoFlannel() {
	GinkgoHelper()
	Expect(n.flanneld.Load()).To(BeNil())
	Expect(n.sh("ip -brief link; nft list ruleset 2>&1; iptables-legacy-save; ip6tables-legacy-save")).NotTo(MatchRegexp("(?i)flannel"))
	Expect(n.sh("ip -4 route show proto boot; ip -6 route show proto boot")).NotTo(MatchRegexp("244"))
	Expect(n.path(flannelConflist)).NotTo(BeAnExistingFile())
	Expect(n.path("flannel/subnet.env")).NotTo(BeAnExistingFile())
}
