// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

// kubeProxy has the settings with which kube-proxy recognizes the packets of pods. It masquerades all other
// packets to a ClusterIP, so that they have the node's address as their source.
type kubeProxy struct {
	ClusterCIDR     string
	DetectLocalMode string
	DetectLocal     struct{ InterfaceNamePrefix string }

	unreadFile string // the file with the settings, if they could not be read
}

// findKubeProxy returns nil if the cluster shows no sign of a kube-proxy.
func (f ClusterFacts) findKubeProxy(d distribution) *kubeProxy {
	if line, volumes, found := f.findComponent("kube-proxy"); found {
		return f.readProxySettings(line, volumes)
	}
	if d.hasBuiltInProxy {
		return f.readProxySettings(d.proxyCommandLine, nil)
	}
	if text, found := f.ConfigMaps["kube-proxy"]["config.conf"]; found {
		return parseProxyFile("config.conf", text)
	}
	return nil
}

// readProxySettings returns the settings for a command line of kube-proxy. Like kube-proxy, it ignores the
// flags if there is a configuration file.
func (f ClusterFacts) readProxySettings(line commandLine, volumes []corev1.Volume) *kubeProxy {
	file := line.flagValue("--config")
	if file == "" {
		p := &kubeProxy{ClusterCIDR: line.flagValue("--cluster-cidr"), DetectLocalMode: line.flagValue("--detect-local-mode")}
		p.DetectLocal.InterfaceNamePrefix = line.flagValue("--pod-interface-name-prefix")
		return p
	}
	for _, v := range volumes {
		if v.ConfigMap == nil {
			continue
		}
		if text, found := f.ConfigMaps[v.ConfigMap.Name][path.Base(file)]; found {
			return parseProxyFile(file, text)
		}
	}
	return &kubeProxy{unreadFile: file}
}

func parseProxyFile(file, text string) *kubeProxy {
	var p kubeProxy
	if yaml.Unmarshal([]byte(text), &p) != nil {
		return &kubeProxy{unreadFile: file}
	}
	return &p
}

// clusterCIDRs returns the ranges of kube-proxy's clusterCIDR, or nil if there is no kube-proxy (p is nil).
func (p *kubeProxy) clusterCIDRs() []netip.Prefix {
	if p == nil {
		return nil
	}
	return parseCIDRs(p.ClusterCIDR)
}

const lostSourceIP = "Pods would lose their source IP when they connect to a Service."

// check returns the findings for pods in these ranges. p may be nil.
func (p *kubeProxy) check(pods []netip.Prefix) []Finding {
	switch {
	case p == nil:
		return []Finding{{
			Code: codeNoKubeProxy, Severity: Warning,
			What:   `No kube-proxy was found. Without it Services do not work, and Allod cannot reach the API server through the Service "kubernetes".`,
			Action: "Install kube-proxy or a replacement, or set the values apiServer.host and apiServer.port. If kube-proxy runs outside a pod, leave these values out, and check that its clusterCIDR covers the pod CIDR.",
		}}
	case p.unreadFile != "":
		return []Finding{{
			Code: codeKubeProxyUnread, Severity: Warning,
			What:   fmt.Sprintf("kube-proxy's configuration file %s cannot be read through the API server.", p.unreadFile),
			Action: "Check that its clusterCIDR is empty or covers the pod CIDR. Otherwise pods lose their source IP when they connect to a Service.",
		}}
	case p.DetectLocalMode == "" || p.DetectLocalMode == "ClusterCIDR":
		return p.checkClusterCIDR(pods)
	case p.DetectLocalMode == "InterfaceNamePrefix" && strings.HasPrefix("veth", p.DetectLocal.InterfaceNamePrefix):
		return nil // ptp gives the node's end of each link such a name
	}
	return []Finding{{
		Code: codeKubeProxyDetectLocalMode, Severity: Problem,
		What:   fmt.Sprintf("kube-proxy's detectLocalMode %s does not recognize Allod's pods, which use neither the Node's podCIDR nor a bridge. %s", p.DetectLocalMode, lostSourceIP),
		Action: "Set kube-proxy's detectLocalMode to ClusterCIDR and its clusterCIDR to the pod CIDR, and restart kube-proxy.",
	}}
}

// checkClusterCIDR reports each pod CIDR that kube-proxy's clusterCIDR does not cover.
// It accepts a family without a clusterCIDR, because kube-proxy then keeps every source address.
func (p *kubeProxy) checkClusterCIDR(pods []netip.Prefix) (found []Finding) {
	clusterCIDRs := p.clusterCIDRs()
	for _, cidr := range pods {
		i := slices.IndexFunc(clusterCIDRs, func(c netip.Prefix) bool { return c.Addr().Is4() == cidr.Addr().Is4() })
		if i < 0 || containsPrefix(clusterCIDRs[i], cidr) {
			continue
		}
		found = append(found, Finding{
			Code: codeKubeProxyClusterCIDR, Severity: Problem,
			What:   fmt.Sprintf("kube-proxy's clusterCIDR %s does not cover the pod CIDR %s. %s", clusterCIDRs[i], cidr, lostSourceIP),
			Action: fmt.Sprintf("Use a pod CIDR inside %s, or set kube-proxy's clusterCIDR to a range that covers %s and restart kube-proxy.", clusterCIDRs[i], cidr),
		})
	}
	return found
}

func containsPrefix(outer, inner netip.Prefix) bool {
	return outer.Bits() <= inner.Bits() && outer.Contains(inner.Addr())
}
