// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"cmp"
	"encoding/json"
	"net"
	"net/netip"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/kube/flannelnode"
)

// distribution is the program that has set the cluster up, with the settings that it has published.
type distribution struct {
	name            string
	binDir, confDir string
	// disableCNI tells the operator how to turn the distribution's own CNI plugin off; "" if it has none.
	disableCNI        string
	podCIDRs          []netip.Prefix
	serviceCIDRs      []netip.Prefix
	apiServer         string // an address for all API servers that works without kube-proxy
	hasBuiltInFlannel bool
	// hasBuiltInProxy is true if kube-proxy runs outside a pod. proxyCommandLine is then its command line.
	hasBuiltInProxy  bool
	proxyCommandLine commandLine
}

func (f ClusterFacts) detectDistribution() distribution {
	d := distribution{name: "unknown", binDir: config.DefaultBinDir, confDir: config.DefaultConfDir}
	switch {
	case f.hasVersionSuffix("+k3s"):
		d.name, d.disableCNI = "k3s", "start the servers with --flannel-backend=none"
		server := f.findServerCommandLine("k3s")
		d.readRancherServerFlags(server)
		d.hasBuiltInFlannel = f.isK3sFlannelOn(server)
		if d.hasBuiltInFlannel { // without Flannel, k3s leaves containerd's default directories
			data := cmp.Or(server.flagValue("--data-dir"), server.flagValue("-d"), "/var/lib/rancher/k3s")
			d.binDir, d.confDir = path.Join(data, "data/cni"), path.Join(data, "agent/etc/cni/net.d")
		}
	case f.hasVersionSuffix("+rke2"):
		d.name, d.disableCNI = "RKE2", `set "cni: none" in /etc/rancher/rke2/config.yaml before the first start`
		d.readRancherServerFlags(f.findServerCommandLine("rke2"))
	case f.hasNode(func(n corev1.Node) bool { return n.Labels["node.openshift.io/os_id"] != "" }):
		d.name, d.binDir, d.confDir = "OpenShift", "/var/lib/cni/bin", "/etc/kubernetes/cni/net.d"
	case f.hasNode(IsTalos):
		d.name, d.disableCNI = talos, "delete the document KubeFlannelCNIConfig from the machine configuration, or up to Talos 1.13 set cluster.network.cni.name to none"
		d.apiServer = "localhost:7445" // KubePrism
	case f.hasNode(func(n corev1.Node) bool { return strings.HasPrefix(n.Spec.ProviderID, "kind://") }):
		d.name, d.disableCNI = "kind", "create the cluster with networking.disableDefaultCNI set to true"
		d.readKubeadmConfig(f.ConfigMaps[kubeadmConfig])
	case f.ConfigMaps[kubeadmConfig] != nil:
		d.name = "kubeadm"
		d.readKubeadmConfig(f.ConfigMaps[kubeadmConfig])
	}
	return d
}

func (f ClusterFacts) hasNode(matches func(corev1.Node) bool) bool {
	return slices.ContainsFunc(f.Nodes, matches)
}

// hasVersionSuffix reports whether the version of the API server or of a kubelet contains suffix. The kubelets
// count too, because the control plane may be of another distribution.
func (f ClusterFacts) hasVersionSuffix(suffix string) bool {
	return strings.Contains(f.Version, suffix) ||
		f.hasNode(func(n corev1.Node) bool { return strings.Contains(n.Status.NodeInfo.KubeletVersion, suffix) })
}

// findServerCommandLine returns the arguments of a server of k3s or RKE2, which include its configuration file. It
// returns nil if no server is a Node.
func (f ClusterFacts) findServerCommandLine(program string) commandLine {
	for _, n := range f.Nodes {
		var line commandLine
		if json.Unmarshal([]byte(n.Annotations[program+".io/node-args"]), &line) != nil {
			continue
		}
		// Only the first such word is the command. A later one is a value, such as the node's name.
		command := slices.IndexFunc(line, func(word string) bool { return word == "server" || word == "agent" })
		if command >= 0 && line[command] == "server" {
			return line
		}
	}
	return nil
}

// isK3sFlannelOn reports whether k3s runs its built-in Flannel.
// It prefers the server's arguments, because Flannel's annotations stay after it is turned off.
func (f ClusterFacts) isK3sFlannelOn(server commandLine) bool {
	if server != nil {
		return server.flagValue("--flannel-backend") != "none"
	}
	return f.hasNode(func(n corev1.Node) bool { return flannelnode.NotesOf(n.Labels, n.Annotations).Backend != "" })
}

// readRancherServerFlags reads the flags that k3s and RKE2 share. They also share the defaults.
func (d *distribution) readRancherServerFlags(server commandLine) {
	podCIDRs := cmp.Or(strings.Join(server.flagValues("--cluster-cidr"), ","), "10.42.0.0/16")
	d.podCIDRs = parseCIDRs(podCIDRs)
	d.serviceCIDRs = parseCIDRs(cmp.Or(strings.Join(server.flagValues("--service-cidr"), ","), "10.43.0.0/16"))
	d.hasBuiltInProxy = !server.isFlagOn("--disable-kube-proxy")
	d.proxyCommandLine = commandLine{"--cluster-cidr", podCIDRs}
	for _, arg := range server.flagValues("--kube-proxy-arg") {
		d.proxyCommandLine = append(d.proxyCommandLine, "--"+strings.TrimLeft(arg, "-"))
	}
}

const kubeadmConfig = "kubeadm-config"

func (d *distribution) readKubeadmConfig(data map[string]string) {
	var c struct {
		ControlPlaneEndpoint string
		Networking           struct{ PodSubnet, ServiceSubnet string }
	}
	if yaml.Unmarshal([]byte(data["ClusterConfiguration"]), &c) != nil {
		return // the command lines of the control plane have the same ranges
	}
	d.podCIDRs, d.serviceCIDRs = parseCIDRs(c.Networking.PodSubnet), parseCIDRs(c.Networking.ServiceSubnet)
	d.apiServer = c.ControlPlaneEndpoint
}

func (d distribution) addValues(values map[string]string) {
	if d.binDir != config.DefaultBinDir {
		values["agent.cniBinDir"], values["agent.cniConfDir"] = d.binDir, d.confDir
	}
}

// addAPIServerValues lets Allod's pods reach the API server without the Service "kubernetes".
func (f ClusterFacts) addAPIServerValues(d distribution, values map[string]string) {
	address := cmp.Or(d.apiServer, f.APIServer)
	if address == "" {
		return
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil { // kubeadm's controlPlaneEndpoint may lack the port
		host, port = address, "6443"
	}
	values["apiServer.host"], values["apiServer.port"] = host, port
}
