// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/ipam/pool"
)

// newCluster returns a cluster of an unknown distribution without obstacles. Its nodes wait for a CNI plugin.
func newCluster() ClusterFacts {
	f := ClusterFacts{
		Version: "v1.34.3", APIServer: "192.0.2.1:6443", ConfigMaps: map[string]map[string]string{},
		Occupied: []pool.Occupied{{CIDR: netip.MustParsePrefix("10.96.0.0/12"), By: "ServiceCIDR kubernetes", Kind: serviceCIDRKind}},
	}
	f.addNode("node-a", "192.0.2.1")
	f.addNode("node-b", "192.0.2.2")
	f.addDaemonSet("kube-proxy", "kube-proxy", "/usr/local/bin/kube-proxy", "--config=/var/lib/kube-proxy/config.conf").Volumes = []corev1.Volume{
		{VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/lib/modules"}}},
		{VolumeSource: corev1.VolumeSource{ConfigMap: &corev1.ConfigMapVolumeSource{LocalObjectReference: corev1.LocalObjectReference{Name: "proxy-1f3a"}}}},
	}
	f.configureProxy("clusterCIDR: 10.244.0.0/16")
	return f
}

func (f *ClusterFacts) configureProxy(text string) {
	f.ConfigMaps["proxy-1f3a"] = map[string]string{"config.conf": text}
}

func (f *ClusterFacts) addNode(name, ip string) {
	n := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelOSStable: "linux"}}}
	n.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: ip}}
	n.Status.NodeInfo = corev1.NodeSystemInfo{KubeletVersion: "v1.34.3", ContainerRuntimeVersion: "containerd://2.1.4"}
	addr := netip.MustParseAddr(ip)
	f.Nodes = append(f.Nodes, n)
	f.Occupied = append(f.Occupied, pool.Occupied{CIDR: netip.PrefixFrom(addr, addr.BitLen()), By: "node " + name, Kind: "Node"})
}

func (f *ClusterFacts) addDaemonSet(name, image string, command ...string) *corev1.PodSpec {
	f.DaemonSets = append(f.DaemonSets, appsv1.DaemonSet{ObjectMeta: metav1.ObjectMeta{Namespace: Namespace, Name: name}})
	spec := &f.DaemonSets[len(f.DaemonSets)-1].Spec.Template.Spec
	spec.Containers = []corev1.Container{{Name: "main", Image: image, Command: command}}
	return spec
}

func (f *ClusterFacts) addStaticPod(command ...string) {
	f.Pods = append(f.Pods, corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Command: command}}}})
}

func (f *ClusterFacts) addPool(name string, spec pool.Spec, cidr string) {
	spec.CIDR = netip.MustParsePrefix(cidr)
	f.Pools = append(f.Pools, pool.Pool{Name: name, Spec: spec.WithDefaults()})
}

func (f *ClusterFacts) setCondition(kind corev1.NodeConditionType) {
	f.Nodes[1].Status.Conditions = []corev1.NodeCondition{{Type: kind, Status: corev1.ConditionTrue}}
}

// becomeRancher makes f a cluster of k3s or RKE2, whose server is the second node.
func (f *ClusterFacts) becomeRancher(program string, serverArgs ...string) {
	f.Version, f.DaemonSets = "v1.34.3+"+program+"1", nil
	args, _ := json.Marshal(append([]string{"server"}, serverArgs...))
	f.Nodes[0].Annotations = map[string]string{program + ".io/node-args": `["agent", "--node-name", "server"]`}
	f.Nodes[1].Annotations = map[string]string{program + ".io/node-args": string(args)}
}

func (f *ClusterFacts) becomeTalos(podSubnets string) {
	f.Nodes[1].Status.NodeInfo.OSImage = "Talos (v1.13.0)"
	f.addStaticPod("/usr/local/bin/kube-controller-manager", "--cluster-cidr="+podSubnets)
	f.configureProxy("")
}

func (f *ClusterFacts) annotateAsFlannel() {
	f.Nodes[0].Annotations = map[string]string{"flannel.alpha.coreos.com/kube-subnet-manager": "true", "flannel.alpha.coreos.com/backend-type": "vxlan"}
}

var cniDirectory = []corev1.Volume{{VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/etc/cni/net.d/"}}}}

func TestFindings(t *testing.T) {
	for name, tt := range map[string]struct {
		change  func(*ClusterFacts)
		podCIDR string
		want    string // severity and code of the only finding; "" for none
		names   string // the object or value that the finding must name
	}{
		"no obstacle":               {change: func(*ClusterFacts) {}},
		"no node yet":               {change: func(f *ClusterFacts) { f.Nodes = nil }},
		"the oldest Kubernetes":     {change: func(f *ClusterFacts) { f.Version = "v1.31.0-eks-a737599" }},
		"an older Kubernetes":       {change: func(f *ClusterFacts) { f.Version = "v1.30.14-gke.100" }, want: "problem KubernetesTooOld", names: "v1.30.14"},
		"an old kubelet":            {change: func(f *ClusterFacts) { f.Nodes[1].Status.NodeInfo.KubeletVersion = "v1.29.1" }, want: "warning KubeletTooOld", names: "node-b"},
		"an old containerd":         {change: func(f *ClusterFacts) { f.Nodes[1].Status.NodeInfo.ContainerRuntimeVersion = "containerd://1.5.13" }, want: "problem RuntimeTooOld", names: "node-b"},
		"Debian's containerd":       {change: func(f *ClusterFacts) { f.Nodes[1].Status.NodeInfo.ContainerRuntimeVersion = "containerd://1.6.20~ds1" }},
		"CRI-O":                     {change: func(f *ClusterFacts) { f.Nodes[1].Status.NodeInfo.ContainerRuntimeVersion = "cri-o://1.34.1" }},
		"Docker":                    {change: func(f *ClusterFacts) { f.Nodes[1].Status.NodeInfo.ContainerRuntimeVersion = "docker://28.3.2" }, want: "warning RuntimeUnsupported", names: "node-b"},
		"a Windows node":            {change: func(f *ClusterFacts) { f.Nodes[1].Labels[corev1.LabelOSStable] = "windows" }, want: "warning NotLinux", names: "node-b"},
		"a node without an address": {change: func(f *ClusterFacts) { f.Nodes[1].Status.Addresses = nil }, want: "warning NoNodeAddress", names: "node-b"},
		"only an ExternalIP":        {change: func(f *ClusterFacts) { f.Nodes[1].Status.Addresses[0].Type = corev1.NodeExternalIP }},
		"NetworkUnavailable":        {change: func(f *ClusterFacts) { f.setCondition(corev1.NodeNetworkUnavailable) }, want: "warning NetworkUnavailable", names: "node-b"},
		"a restricted namespace":    {change: func(f *ClusterFacts) { f.NamespaceLabels = map[string]string{podSecurityLabel: "baseline"} }, want: "problem PodSecurity", names: "baseline"},
		"a privileged namespace":    {change: func(f *ClusterFacts) { f.NamespaceLabels = map[string]string{podSecurityLabel: "privileged"} }},
		"a node that waits for its cloud": {change: func(f *ClusterFacts) {
			f.Nodes[1].Status.Addresses, f.Nodes[1].Spec.Taints = nil, []corev1.Taint{{Key: cloudTaint, Effect: corev1.TaintEffectNoSchedule}}
		}},
		"a taint on all nodes": {change: func(f *ClusterFacts) {
			f.Nodes[0].Spec.Taints, f.Nodes[1].Spec.Taints = []corev1.Taint{{Key: cloudTaint, Effect: corev1.TaintEffectNoSchedule}, {Key: "gpu"}}, []corev1.Taint{{Key: "db"}}
		}, want: "problem NoNodeForCollector", names: "db, gpu"},
		"a known taint with another effect": {change: func(f *ClusterFacts) {
			taints := []corev1.Taint{{Key: "node-role.kubernetes.io/control-plane", Effect: corev1.TaintEffectNoExecute}}
			f.Nodes[0].Spec.Taints, f.Nodes[1].Spec.Taints = taints, taints
		}, want: "problem NoNodeForCollector", names: "control-plane"},
		"one node that the collector tolerates": {change: func(f *ClusterFacts) {
			f.Nodes[0].Spec.Taints = []corev1.Taint{{Key: "gpu"}}
			f.Nodes[1].Spec.Taints = []corev1.Taint{{Key: cloudTaint, Effect: corev1.TaintEffectNoSchedule}, {Key: "gpu", Effect: corev1.TaintEffectPreferNoSchedule}}
		}},

		"a plugin by its name":      {change: func(f *ClusterFacts) { f.addDaemonSet("calico-node", "mirror/node:v3") }, want: "problem OtherCNIPlugin", names: "Calico"},
		"a plugin by its image":     {change: func(f *ClusterFacts) { f.addDaemonSet("net", "registry:5000/cilium/cilium:v1.18@sha256:12") }, want: "problem OtherCNIPlugin", names: "Cilium"},
		"Canal with Flannel inside": {change: func(f *ClusterFacts) { f.addDaemonSet("canal", "flannel") }, want: "problem OtherCNIPlugin", names: "Canal"},
		"an unknown plugin":         {change: func(f *ClusterFacts) { f.addDaemonSet("mynet", "mynet").Volumes = cniDirectory }, want: "warning OtherCNIPlugin", names: "kube-system/mynet"},
		"Multus":                    {change: func(f *ClusterFacts) { f.addDaemonSet("kube-multus-ds", "multus-cni").Volumes = cniDirectory }},
		"a removed plugin":          {change: func(f *ClusterFacts) { f.setCondition(corev1.NodeReady) }, want: "warning LeftoverCNIConfiguration", names: "node-b"},
		"k3s with Flannel":          {change: func(f *ClusterFacts) { f.becomeRancher("k3s") }, want: "problem OtherCNIPlugin", names: "k3s"},
		"similar names": {change: func(f *ClusterFacts) {
			f.addDaemonSet("aws-node-termination-handler", "handler")
			f.addDaemonSet("tetragon", "quay.io/cilium/tetragon:v1")
		}},
		"Allod itself": {change: func(f *ClusterFacts) {
			f.setCondition(corev1.NodeReady)
			f.addDaemonSet("allod-agent", "allod").Volumes = cniDirectory
			f.DaemonSets[1].Labels = map[string]string{"app.kubernetes.io/name": "allod"}
		}},
		"Allod in another namespace": {change: func(f *ClusterFacts) {
			f.setCondition(corev1.NodeReady)
			f.addDaemonSet("allod-agent", "allod")
			f.DaemonSets[1].Namespace, f.DaemonSets[1].Labels = "lab", map[string]string{"app.kubernetes.io/name": "allod"}
			f.addPool("default-v4", pool.Spec{}, "10.244.0.0/16")
		}},
		"a user's DaemonSet with Allod's label": {change: func(f *ClusterFacts) {
			f.setCondition(corev1.NodeReady)
			f.addDaemonSet("allod-agent", "allod")
			f.DaemonSets[1].Namespace, f.DaemonSets[1].Labels = "shop", map[string]string{"app.kubernetes.io/name": "allod"}
		}, want: "warning LeftoverCNIConfiguration", names: "node-b"},
		"a user's DaemonSet that names kube-proxy": {change: func(f *ClusterFacts) {
			f.addDaemonSet("proxy", "any", "kube-proxy", "--detect-local-mode=NodeCIDR")
			f.DaemonSets[1].Namespace = "a-shop"
			slices.Reverse(f.DaemonSets)
		}},
		"k3s that only a kubelet's version shows": {change: func(f *ClusterFacts) {
			f.becomeRancher("k3s")
			f.Version, f.Nodes[0].Status.NodeInfo.KubeletVersion = "v1.34.3", f.Version
		}, want: "problem OtherCNIPlugin", names: "k3s"},
		"k3s after Flannel was turned off": {change: func(f *ClusterFacts) {
			f.becomeRancher("k3s", "--flannel-backend", "none")
			f.annotateAsFlannel()
		}},
		"k3s with Flannel, whose server is no Node": {change: func(f *ClusterFacts) {
			f.becomeRancher("k3s")
			f.annotateAsFlannel()
			f.Nodes = f.Nodes[:1]
		}, want: "problem OtherCNIPlugin", names: "k3s"},

		"a node in the pod CIDR":        {change: func(f *ClusterFacts) { f.addNode("node-c", "10.244.7.1") }, want: "problem PodCIDROverlap", names: "node-c"},
		"Services around the pod CIDR":  {change: func(f *ClusterFacts) { f.configureProxy("") }, podCIDR: "10.100.0.0/16", want: "problem PodCIDROverlap", names: "10.96.0.0/12"},
		"a pool in the pod CIDR":        {change: func(f *ClusterFacts) { f.addPool("lan", pool.Spec{AssignmentMode: pool.Manual}, "10.244.9.0/24") }, want: "problem PodCIDROverlap", names: "lan"},
		"more nodes than blocks":        {change: func(*ClusterFacts) {}, podCIDR: "10.244.0.0/26", want: "warning PodCIDRTooSmall", names: "10.244.0.0/26"},
		"as many nodes as blocks":       {change: func(*ClusterFacts) {}, podCIDR: "10.244.0.0/25"},
		"no range of Services is known": {change: func(f *ClusterFacts) { f.Occupied = f.Occupied[1:] }, want: "warning ServiceCIDRUnknown"},
		"Services of Kubernetes 1.31": {change: func(f *ClusterFacts) {
			f.Occupied = f.Occupied[1:]
			f.addStaticPod("kube-apiserver", "--service-cluster-ip-range=10.244.128.0/20")
		}, want: "problem PodCIDROverlap", names: "10.244.128.0/20"},

		"a pod CIDR beside kube-proxy's":    {change: func(*ClusterFacts) {}, podCIDR: "10.64.0.0/16", want: "problem KubeProxyClusterCIDR", names: "10.244.0.0/16"},
		"a pod CIDR around kube-proxy's":    {change: func(*ClusterFacts) {}, podCIDR: "10.244.0.0/15", want: "problem KubeProxyClusterCIDR", names: "10.244.0.0/15"},
		"a family that kube-proxy lacks":    {change: func(*ClusterFacts) {}, podCIDR: "fd00:64::/64"},
		"kube-proxy's second family":        {change: func(f *ClusterFacts) { f.configureProxy("clusterCIDR: 10.244.0.0/16,fd00:1::/56") }, podCIDR: "fd00:64::/64", want: "problem KubeProxyClusterCIDR", names: "fd00:1::/56"},
		"a stored pool beside kube-proxy's": {change: func(f *ClusterFacts) { f.addPool("pods", pool.Spec{}, "10.64.0.0/16") }, want: "problem KubeProxyClusterCIDR", names: "10.64.0.0/16"},
		"a pool for Services": {change: func(f *ClusterFacts) {
			f.addPool("public", pool.Spec{AllowedUses: []pool.Use{pool.UseLoadBalancer}}, "198.51.100.0/24")
		}},
		"kube-proxy by the Node's podCIDR": {change: func(f *ClusterFacts) { f.configureProxy("detectLocalMode: NodeCIDR") }, want: "problem KubeProxyDetectLocalMode", names: "NodeCIDR"},
		"kube-proxy by Calico's interfaces": {change: func(f *ClusterFacts) {
			f.configureProxy("{detectLocalMode: InterfaceNamePrefix, detectLocal: {interfaceNamePrefix: cali}}")
		}, want: "problem KubeProxyDetectLocalMode"},
		"kube-proxy by ptp's interfaces": {change: func(f *ClusterFacts) {
			f.configureProxy("{detectLocalMode: InterfaceNamePrefix, detectLocal: {interfaceNamePrefix: veth}}")
		}},
		"kube-proxy's file is on the node": {change: func(f *ClusterFacts) { clear(f.ConfigMaps) }, want: "warning KubeProxyUnread", names: "config.conf"},
		"kube-proxy's file is no YAML":     {change: func(f *ClusterFacts) { f.configureProxy("}{") }, want: "warning KubeProxyUnread", names: "config.conf"},
		"the nodes of Vagrant":             {change: func(f *ClusterFacts) { f.Nodes[1].Status.Addresses = f.Nodes[0].Status.Addresses }, want: "problem SharedNodeAddress", names: "node-a, node-b"},
		"Vagrant, with the setting": {change: func(f *ClusterFacts) {
			f.Nodes[1].Status.Addresses, f.ConfigMaps["allod"] = f.Nodes[0].Status.Addresses, map[string]string{"ALLOD_UNDERLAY": "eth1"}
		}},
		"Talos":                           {change: func(f *ClusterFacts) { f.becomeTalos("10.244.0.0/16") }},
		"Talos, with a wider clusterCIDR": {change: func(f *ClusterFacts) { f.becomeTalos("10.244.0.0/16"); f.configureProxy("clusterCIDR: 10.128.0.0/9") }},
		"Talos, another range":            {change: func(f *ClusterFacts) { f.becomeTalos("10.244.0.0/16") }, podCIDR: "10.64.0.0/16", want: "problem OutsidePodSubnets", names: "10.244.0.0/16"},
		"Talos, a wider range":            {change: func(f *ClusterFacts) { f.becomeTalos("10.244.0.0/16") }, podCIDR: "10.244.0.0/15", want: "problem OutsidePodSubnets"},
		"Talos, during a change": {change: func(f *ClusterFacts) {
			f.becomeTalos("10.0.0.0/8")
			f.becomeTalos("10.244.0.0/16")
			f.becomeTalos("10.0.0.0/8")
		}, podCIDR: "10.64.0.0/16", want: "problem OutsidePodSubnets"},
		"Talos, another family":     {change: func(f *ClusterFacts) { f.becomeTalos("10.244.0.0/16") }, podCIDR: "fd00:64::/104", want: "problem OutsidePodSubnets"},
		"Talos, dual stack":         {change: func(f *ClusterFacts) { f.becomeTalos("10.244.0.0/16,fd00:64::/56") }, podCIDR: "10.244.0.0/17,fd00:64::/104"},
		"Talos, unknown podSubnets": {change: func(f *ClusterFacts) { f.becomeTalos("") }, want: "warning PodSubnetsUnknown"},
		"Talos, stored pools": {change: func(f *ClusterFacts) {
			f.becomeTalos("10.244.0.0/16")
			f.addPool("pods", pool.Spec{VXLANMode: pool.Always}, "10.64.0.0/16")
			f.addPool("lan", pool.Spec{Gateway: pool.Gateway{Addr: netip.MustParseAddr("192.168.5.1")}}, "192.168.5.0/24")
			f.addPool("lan6", pool.Spec{Gateway: pool.Gateway{Addr: netip.MustParseAddr("2001:db8:5::1")}}, "2001:db8:5::/64")
			f.addPool("services", pool.Spec{AllowedUses: []pool.Use{pool.UseLoadBalancer}, NATOutgoing: true}, "192.168.6.0/24")
		}, want: "warning OutsidePodSubnets", names: "10.64.0.0/16"},
		"Talos, a pool that the network routes": {change: func(f *ClusterFacts) {
			f.becomeTalos("10.244.0.0/16")
			f.addPool("pods", pool.Spec{Gateway: pool.Gateway{Addr: netip.MustParseAddr("10.64.0.1")}}, "10.64.0.0/16")
		}, want: "warning OutsidePodSubnets", names: "10.64.0.0/16"},
		"no kube-proxy":           {change: func(f *ClusterFacts) { f.DaemonSets = nil }, want: "warning NoKubeProxy"},
		"RKE2 without kube-proxy": {change: func(f *ClusterFacts) { f.becomeRancher("rke2", "--disable-kube-proxy", "--cni", "none") }, want: "warning NoKubeProxy"},
		"RKE2 with kube-proxy":    {change: func(f *ClusterFacts) { f.becomeRancher("rke2", "--disable-kube-proxy", "false") }},
		"the kube-proxy inside k3s": {change: func(f *ClusterFacts) {
			f.becomeRancher("k3s", "--flannel-backend", "none", "--kube-proxy-arg", "cluster-cidr=10.50.0.0/16")
		}, podCIDR: "10.42.0.0/16", want: "problem KubeProxyClusterCIDR", names: "10.50.0.0/16"},
		"kube-proxy behind a shell": {change: func(f *ClusterFacts) {
			f.DaemonSets = nil
			f.addStaticPod("/bin/sh", "-c", `exec kube-proxy --cluster-cidr="10.8.0.0/14" --v=2`)
			f.Pods[0].Spec.Containers[0].Name = "kube-proxy"
		}, podCIDR: "10.64.0.0/16", want: "problem KubeProxyClusterCIDR", names: "10.8.0.0/14"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newCluster()
			tt.change(&f)
			var got []string
			for _, found := range Check(f, parseCIDRs(tt.podCIDR)).Findings {
				got = append(got, fmt.Sprint(found.Severity, " ", found.Code))
				if !strings.Contains(found.What, tt.names) {
					t.Errorf("%q does not name %s", found.What, tt.names)
				}
			}
			if strings.Join(got, ", ") != tt.want {
				t.Errorf("findings %q, want %q", got, tt.want)
			}
		})
	}
}

func TestDistributionAndValues(t *testing.T) {
	const kubeadm = "controlPlaneEndpoint: api.example.com\nnetworking: {podSubnet: 10.32.0.0/16, serviceSubnet: 10.96.0.0/12}"
	for name, tt := range map[string]struct {
		change       func(*ClusterFacts)
		distribution string
		values       string
	}{
		"kube-proxy's range": {func(*ClusterFacts) {}, "unknown", "podCIDR=10.244.0.0/16"},
		"dual stack":         {func(f *ClusterFacts) { f.configureProxy("clusterCIDR: fd00:1::/56, 10.1.0.1/16") }, "unknown", "podCIDR=10.1.0.0/16 podCIDRv6=fd00:1::/56"},
		"no range":           {func(f *ClusterFacts) { f.configureProxy("clusterCIDR: 0.0.0.0/0") }, "unknown", "podCIDR=10.64.0.0/16"},
		"no range, and nodes in the usual one": {func(f *ClusterFacts) {
			f.configureProxy("")
			f.addNode("node-c", "10.64.3.3")
		}, "unknown", "podCIDR=10.244.0.0/16"},
		"no range, and no IPv4": {func(f *ClusterFacts) {
			f.configureProxy("")
			f.Occupied = nil
			f.addNode("node-c", "2001:db8::3")
		}, "unknown", "podCIDRv6=fd00:64::/104"},
		"the controller manager's range": {func(f *ClusterFacts) {
			f.configureProxy("")
			f.addStaticPod("kube-controller-manager", "--cluster-cidr", "10.8.0.0/14")
		}, "unknown", "podCIDR=10.8.0.0/14"},
		"the ranges of the Nodes": {func(f *ClusterFacts) {
			f.configureProxy("")
			f.Nodes[0].Spec.PodCIDRs, f.Nodes[1].Spec.PodCIDRs = []string{"10.9.3.0/24", "fd00:1:0:3::/64"}, []string{"10.10.0.0/24"}
		}, "unknown", "podCIDR=10.8.0.0/14 podCIDRv6=fd00:1::/56"},
		"a stored pool":      {func(f *ClusterFacts) { f.addPool("pods", pool.Spec{}, "10.244.0.0/17") }, "unknown", ""},
		"another CNI plugin": {func(f *ClusterFacts) { f.addDaemonSet("kube-flannel-ds", "flannel") }, "unknown", "agent.settings.ALLOD_CONFLIST=none"},
		"no kube-proxy":      {func(f *ClusterFacts) { f.DaemonSets = nil }, "unknown", "apiServer.host=192.0.2.1 apiServer.port=6443 podCIDR=10.64.0.0/16"},
		"kubeadm without kube-proxy": {func(f *ClusterFacts) {
			f.DaemonSets, f.ConfigMaps[kubeadmConfig] = nil, map[string]string{"ClusterConfiguration": kubeadm}
		}, "kubeadm", "apiServer.host=api.example.com apiServer.port=6443 podCIDR=10.32.0.0/16"},
		"kind": {func(f *ClusterFacts) {
			f.Nodes[0].Spec.ProviderID, f.ConfigMaps[kubeadmConfig] = "kind://docker/kind/kind-control-plane", map[string]string{}
		}, "kind", "podCIDR=10.244.0.0/16"},
		"Talos without kube-proxy": {func(f *ClusterFacts) {
			f.Nodes[0].Status.NodeInfo.OSImage, f.DaemonSets = "Talos (v1.11.2)", nil
		}, "Talos", "apiServer.host=localhost apiServer.port=7445 podCIDR=10.64.0.0/16"},
		"RKE2":                {func(f *ClusterFacts) { f.becomeRancher("rke2", "--cluster-cidr", "100.72.0.0/16") }, "RKE2", "podCIDR=100.72.0.0/16"},
		"k3s without Flannel": {func(f *ClusterFacts) { f.becomeRancher("k3s", "--flannel-backend", "none") }, "k3s", "podCIDR=10.42.0.0/16"},
		"k3s with Flannel": {
			func(f *ClusterFacts) { f.becomeRancher("k3s") }, "k3s",
			"agent.cniBinDir=/var/lib/rancher/k3s/data/cni agent.cniConfDir=/var/lib/rancher/k3s/agent/etc/cni/net.d agent.settings.ALLOD_CONFLIST=none",
		},
		"k3s in another directory": {
			func(f *ClusterFacts) { f.becomeRancher("k3s", "--data-dir", "/k3s") }, "k3s",
			"agent.cniBinDir=/k3s/data/cni agent.cniConfDir=/k3s/agent/etc/cni/net.d agent.settings.ALLOD_CONFLIST=none",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newCluster()
			tt.change(&f)
			r := Check(f, nil)
			var values []string
			for name, value := range r.Values {
				values = append(values, name+"="+value)
			}
			slices.Sort(values)
			if d := cmp.Diff([]string{tt.distribution, tt.values}, []string{r.Distribution, strings.Join(values, " ")}); d != "" {
				t.Errorf("-want +got:\n%s", d)
			}
		})
	}
}

func TestToleratedTaintsAreThoseOfTheManifest(t *testing.T) {
	text, err := os.ReadFile("../../../manifests/collector.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var collector appsv1.Deployment
	if err := yaml.Unmarshal(text, &collector); err != nil {
		t.Fatal(err)
	}
	effects := map[string]corev1.TaintEffect{}
	for _, toleration := range collector.Spec.Template.Spec.Tolerations {
		effects[toleration.Key] = toleration.Effect
	}
	if d := cmp.Diff(effects, collectorTolerations); d != "" {
		t.Errorf("-manifest +collectorTolerations:\n%s", d)
	}
}

func TestParsePodCIDRs(t *testing.T) {
	for text, isValid := range map[string]bool{
		"10.64.0.0/16": true, "fd00::/64,10.64.0.0/16": true,
		"10.64.0.0": false, "": false, "10.64.0.1/16": false, "127.0.0.0/16": false, "10.64.0.0/16,10.65.0.0/16": false,
		"10.64.0.0/29": true, "10.64.0.0/30": false, "fd00::/124": true, "fd00::/125": false,
	} {
		if _, err := ParsePodCIDRs(strings.Split(text, ",")); (err == nil) != isValid {
			t.Errorf("%q: %v", text, err)
		}
	}
}
