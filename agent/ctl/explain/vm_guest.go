// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/nextstart"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/vmipam"
)

// This file shows what KubeVirt's DHCP server offers a guest. That server runs in the launcher, and its lease lasts 999 days. So a
// guest keeps what it got when it booted, also in the new launcher after a migration.

// findInstance returns the VM's instance, or the one that its template describes.
func (v vmCase) findInstance() vmipam.Instance {
	if v.vmi.UID != "" {
		return v.vmi
	}
	return v.spec.template.predictInstance(v.vmUID)
}

// findGuestsLauncher returns v.launcher, unless that is of an earlier run.
func (v vmCase) findGuestsLauncher() *corev1.Pod {
	if v.launcher == nil {
		return nil
	}
	if l := kube.LauncherOf(v.launcher); l == nil || l.VMIUID != v.vmi.UID {
		return nil
	}
	return v.launcher
}

// hasLease reports whether the DHCP server offers an address itself to the guest. Behind NAT the guest gets another one.
func hasLease(vmi vmipam.Instance, at snapshot.Place) bool {
	return at.Addr.Is4() && slices.Contains(vmi.BridgedLinks, nextstart.LinkOf(at))
}

// addGuestSettings sets the interfaces' names, the gateways and the DNS servers. own[i] is the place of e.Addresses[i].
func (v vmCase) addGuestSettings(e *VMExplanation, own []snapshot.Place) {
	vmi, launcher := v.findInstance(), v.findGuestsLauncher()
	_, usesDHCP := vmi.InterfaceNames[vmipam.FirstInterface]
	for i, at := range nextstart.FollowRenames(v.s, v.spec.template.spec, own) {
		a := &e.Addresses[i]
		a.InterfaceName = vmi.InterfaceNames[nextstart.LinkOf(at)]
		if isOfEth0(at) && vmi.LacksPodIP {
			continue
		}
		a.PoolGateway = at.Pool.GatewayOf(at.Block.CIDR)
		if hasLease(vmi, at) && launcher != nil {
			a.Gateway = findReportedGateway(launcher, nextstart.LinkOf(at))
		}
		usesDHCP = usesDHCP || hasLease(vmi, at)
	}
	switch template := v.spec.template; {
	case launcher != nil:
		e.HasMigrated = kube.LauncherOf(launcher).MigrationUID != ""
		if usesDHCP {
			e.DNS = new(diagnose.DescribeDNS(launcher.Spec.DNSPolicy, launcher.Spec.DNSConfig))
		}
	case v.vmi.UID == "" && v.spec.err == nil && usesDHCP:
		e.DNS = new(diagnose.DescribeDNS(template.dnsPolicy, template.dnsConfig))
	}
}

// findReportedGateway returns the IPv4 gateway that Multus has found in the result of a link's ADD, or zero.
func findReportedGateway(pod *corev1.Pod, link string) netip.Addr {
	var networks []struct {
		Interface string
		Gateway   []string
	}
	_ = json.Unmarshal([]byte(pod.Annotations[multus.StatusKey]), &networks) // Without them the gateway is unknown.
	for _, n := range networks {
		for _, text := range n.Gateway {
			gateway, _ := netip.ParseAddr(text) // Multus writes "<nil>" for a route that names no gateway.
			if n.Interface == link && gateway.Is4() {
				return gateway
			}
		}
	}
	return netip.Addr{}
}

// explainGuestSettings adds a finding for an outdated gateway, and for a DNS server that the guest cannot reach.
func (k requestCase) explainGuestSettings(e *VMExplanation, interfaces []nextstart.Interface) {
	for _, i := range interfaces {
		for _, a := range e.Addresses {
			isOfInterface := slices.ContainsFunc(i.Places, func(at snapshot.Place) bool { return isRowOf(a.HolderRow, at) })
			named := slices.Concat(i.Request.Sent.Routers, i.Request.DefaultRouters, []netip.Addr{a.PoolGateway})
			if isOfInterface && i.WhyUnknown == "" && a.Gateway.IsValid() && a.PoolGateway.IsValid() && !slices.Contains(named, a.Gateway) {
				e.Findings.add(fmt.Sprintf("interface %s has got the gateway %s%s, but pool %s has %s", a.InterfaceName, a.Gateway, e.qualifyOffer(), a.Pool, a.PoolGateway),
					"If the router has changed, restart the VM. A migration does not tell the guest.")
			}
		}
	}
	if e.State != owners.VMStopped && e.DNS != nil && e.DNS.InheritedFrom == diagnose.ClusterDNS && diagnose.HasOnlyLAN(k.Pod, interfaces) {
		e.Findings.addAll(fromDiagnosis([]diagnose.Finding{diagnose.NoteClusterDNS(e.Namespace + "/" + e.VM)}, problem.Command{}, nil)...)
	}
}

// describeGateway tells the gateway that the VM has got from the one that its pool has now.
func (e *VMExplanation) describeGateway(a VMAddressRow) string {
	switch {
	case a.Gateway.IsValid():
		return "gateway " + a.Gateway.String() + e.qualifyOffer()
	case !a.PoolGateway.IsValid():
		return ""
	case e.VMIUID == "":
		return "the pool's gateway is " + a.PoolGateway.String()
	}
	return "the pool's gateway is " + a.PoolGateway.String() + "; the cluster does not show which one the guest has"
}

func (e *VMExplanation) describeDNS() string {
	if e.DNS == nil {
		return ""
	}
	servers := e.DNS.Servers
	if from := e.DNS.InheritedFrom; from != "" {
		servers = append([]string{"the " + string(from) + "'s"}, servers...)
	}
	if e.VMIUID == "" {
		return strings.Join(servers, ", ") + " (by the template; an admission policy may set others at the start)"
	}
	return strings.Join(servers, ", ") + e.qualifyOffer()
}

func (e *VMExplanation) qualifyOffer() string {
	if e.HasMigrated {
		return " (as of the last migration; the guest keeps what it got when it booted)"
	}
	return ""
}
