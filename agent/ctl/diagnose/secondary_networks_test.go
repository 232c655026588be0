// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/agent/health/webhooks"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// installBeside turns a healthy cluster into the README's first installation.
func (f *HealthFacts) installBeside() {
	f.snapshot.value.Pools, f.tunnels.value.Tunnels = nil, nil
	spec := &f.addPool("lan", "192.168.10.0/28").Spec
	spec.VXLANMode, spec.AssignmentMode = pool.Never, pool.Manual
	for name := range f.reports.value {
		r := f.report(name)
		r.Paths, r.CNI = nil, v1alpha1.CNIReport{Config: `{"name": "cilium", "plugins": [{"type": "cilium-cni"}]}`, Multus: nodecheck.MultusCalled}
		r.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionCNIConfigured, Status: metav1.ConditionTrue, Reason: nodecheck.OtherPodNetwork}}
		r.Networks = []v1alpha1.NetworkReport{{Name: "lan", Link: "eth1", LinkState: nodecheck.LinkUp, Pools: []string{"lan"}, Segment: true}}
	}
	f.defineLAN(`"type": "allod", "ipv4Pools": ["lan"]`)
}

func (f *HealthFacts) addMultus(reported string, isRunning bool) {
	f.report("n1").CNI.Multus = reported
	f.multusPods = map[string]agents.Agent{"n1": {Namespace: "kube-system", Pod: "multus", Running: isRunning, HasFailed: !isRunning}}
}

func (f *HealthFacts) addCalico() {
	f.defaultPool().Spec.NATOutgoing = false
	f.calicoCIDRs.value = []netip.Prefix{netip.MustParsePrefix("192.168.0.0/16")}
}

func TestNoOtherPodCIDRWhereAllodIsThePodNetwork(t *testing.T) {
	f := healthyFacts(1)
	spec := &f.addPool("lan", "192.168.10.0/28").Spec
	spec.VXLANMode, spec.NATOutgoing = pool.Never, false
	f.addCalico()
	var part Part
	if f.addPoolsInOtherPodCIDR(&part); len(part.findings) > 0 {
		t.Errorf("got %+v", part.findings[0])
	}
}

// leaveOutNode keeps the DaemonSet off node n1.
func (f *HealthFacts) leaveOutNode() {
	delete(f.agents.value, "n1")
	delete(f.reports.value, "n1")
}

func (f *HealthFacts) fillRangeOfOneIP(t *testing.T) {
	spec := &f.defaultPool().Spec
	spec.Ranges = []pool.AddressRange{{Addresses: []pool.Interval{"192.168.10.8-192.168.10.14"}}, {Name: "dns", Addresses: []pool.Interval{"192.168.10.2"}}}
	*spec = spec.WithDefaults()
	f.fillPoolOn(t, "net1", f.defaultPool(), 2)
}

func (f *HealthFacts) defineLAN(section string) {
	config := `{"cniVersion": "1.0.0", "type": "macvlan", "master": "eth1", "ipam": {` + section + `}}`
	f.definitions.value = map[string]podnetwork.Network{"shop/lan": podnetwork.ParseDefinition(config, "lan")}
}

func (f *HealthFacts) runPod(ip string, annotations map[string]string) {
	pod := &corev1.Pod{Spec: corev1.PodSpec{NodeName: "n1"}, Status: corev1.PodStatus{Phase: corev1.PodRunning, PodIPs: []corev1.PodIP{{IP: ip}}}}
	pod.Namespace, pod.Name, pod.UID, pod.Annotations = "shop", "web", "u0", annotations
	pod.OwnerReferences = []metav1.OwnerReference{{Kind: "StatefulSet", Name: "web", Controller: new(true)}}
	if running, matters := describeRunning(pod, f.snapshot.value.Pools); matters {
		f.runningPods = append(f.runningPods, running)
	}
}

func (f *HealthFacts) failOnLAN(text string) *pendingPod {
	pod := f.addPod("web", "n1", `[shop/web/u0:lan]: error adding container to network "lan": `+text)
	pod.networks = multus.ParseNetworks("lan", "shop")
	return pod
}

func (f *HealthFacts) addWebhook(annotations map[string]string) {
	w := webhooks.Webhook{Pods: []corev1.Pod{{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Annotations: annotations}}}}
	w.Name, w.ClientConfig.Service = "hook", &admissionv1.ServiceReference{}
	f.webhooks.value = append(f.webhooks.value, w)
}

func TestReleaseOfAnotherNamespaceIsAdvisedOnlyForALeak(t *testing.T) {
	var f HealthFacts
	at := snapshot.Place{Addr: netip.MustParseAddr("10.0.0.1"), Slot: block.Slot{State: block.Allocated, Active: block.Owner{Namespace: "shop"}}}
	if f.mayBeWantedByOthers(at, "shop") || !f.mayBeWantedByOthers(at, "lab") {
		t.Error("the namespace does not decide")
	}
	f.audit.value.Problems = []view.Problem{{Code: audit.LeakedAddress, Allocation: &view.AddressRow{Address: "10.0.0.1"}}}
	if f.mayBeWantedByOthers(at, "lab") {
		t.Error("a leaked address is wanted")
	}
	row := f.audit.value.Problems[0].Allocation
	f.audit.value.Problems = []view.Problem{
		{Code: audit.UsedNotAllocated, Allocation: row},
		{Code: audit.LeakedAddress, Allocation: row, AddressSpace: "blue"},
		{Code: audit.LeakedAddress, Allocation: &view.AddressRow{Address: "10.0.0.2"}},
		{Code: audit.LeakedAddress},
	}
	if !f.mayBeWantedByOthers(at, "lab") {
		t.Error("another problem counts as its leak")
	}
}

func TestBesideAnotherPlugin(t *testing.T) {
	asks := map[string]string{multus.NetworksKey: "lan"}
	has := map[string]string{multus.NetworksKey: "lan", multus.StatusKey: `[{"name": "shop/lan", "interface": "net1", "ips": ["192.168.10.5"]}]`}
	const own, other, wrongPool = "10.0.0.1", `"type": "whereabouts"`, `"type": "allod", "ipv4Pools": ["lna"]`
	const withRouter = `"type": "allod", "ipv4Pools": ["lan"], "routes": [{"dst": "10.9.0.0/16", "gw": "192.168.10.2"}]`
	takeRouterIP := func(f *HealthFacts) *runningPod {
		f.defineLAN(withRouter)
		f.fillPoolOn(t, "net1", f.defaultPool(), 2)
		f.runPod(own, has)
		f.runningPods[0].uid = "u2"
		return &f.runningPods[0]
	}
	for name, tt := range map[string]struct {
		change func(*HealthFacts)
		want   string // of each finding: state, reason or code, pods, and the start of its command
	}{
		"healthy":     {func(f *HealthFacts) { f.runPod(own, has) }, ""},
		"no pool yet": {func(f *HealthFacts) { f.snapshot.value.Pools, f.definitions.value = nil, nil }, "note NoPools []"},
		"what the other plugin owns": {func(f *HealthFacts) {
			f.report("n1").Conditions = append(f.report("n1").Conditions, metav1.Condition{Type: nodecheck.ServicesReachable, Status: "False", Reason: "ServicesUnreachable"})
			f.proxyPods = map[string]agents.Agent{"n2": {HasFailed: true}}
			f.addPod("db", "n1", "unable to connect to Cilium agent")
			f.defineLAN(other)
			f.runPod(own, asks)
			f.failOnLAN("Link not found")
		}, ""},
		"a reboot": {func(f *HealthFacts) {
			f.changeAgent("n1", func(a *agents.Agent) { a.Running, a.HasFailed, a.State = false, true, "Unknown" })
		}, "note AgentStarting [] status --wait"},
		"a node was off for an hour": {func(f *HealthFacts) {
			f.changeAgent("n1", func(a *agents.Agent) {
				a.Running, a.HasFailed, a.State, a.Node, a.Since = false, true, "Unknown", "n1", now.Add(-time.Hour)
			})
			f.nodes.value[0].readySince = now
		}, "note AgentStarting [] status --wait"},
		"a node is left out":   {func(f *HealthFacts) { f.leaveOutNode(); f.addPod("db", "n1", "unable to connect to Cilium agent") }, ""},
		"it had an agent once": {func(f *HealthFacts) { delete(f.agents.value, "n1") }, ""},
		"it is switched off":   {func(f *HealthFacts) { f.leaveOutNode(); f.nodes.value[0].isDown = true }, ""},
		"it has just joined":   {func(f *HealthFacts) { f.leaveOutNode(); f.nodes.value[0].created = now }, "note AgentStarting"},
		"a pod waits there": {func(f *HealthFacts) {
			f.leaveOutNode()
			f.failOnLAN(`failed to find plugin \"allod\" in path [/opt/cni/bin]`)
		}, "failed AgentMissing"},
		"a pod has an IP there":            {func(f *HealthFacts) { f.leaveOutNode(); f.fillPoolOn(t, "net1", f.defaultPool(), 1) }, "failed AgentMissing"},
		"it lacks the tunnels":             {func(f *HealthFacts) { f.leaveOutNode(); f.hasNetwork = true }, "failed AgentMissing"},
		"no node has an agent":             {func(f *HealthFacts) { clear(f.agents.value) }, "failed AgentMissing"},
		"a Service for another controller": {func(f *HealthFacts) { f.addService("", plan.Condition{}) }, ""},
		"a pool could serve it": {func(f *HealthFacts) {
			f.addService("", plan.Condition{})
			f.addPool("services", "192.0.2.0/28").Spec.AllowedUses = []pool.Use{pool.UseLoadBalancer}
		}, "warning ServiceWithoutClass"},
		"a range of one IP is in use": {func(f *HealthFacts) { f.fillRangeOfOneIP(t) }, ""},
		"a pod waits for that range":  {func(f *HealthFacts) { f.fillRangeOfOneIP(t); f.failOnLAN("full [allod:PoolFull lan]") }, "failed RangeFull"},
		"a forgotten taint":           {func(f *HealthFacts) { f.nodes.value[0].isOutOfService = true }, "warning NodeStillOutOfService [] taint node"},
		"a recreated link": {func(f *HealthFacts) {
			n := &f.report("n2").Networks[0]
			n.LinkState, n.CutOff = catalog.LinkRecreated, []string{"shop/db"}
		}, "failed LinkRecreated [shop/db] delete pod"},
		"no routes": {func(f *HealthFacts) {
			f.runPod(own, has)
			f.fillPoolOn(t, "net1", f.defaultPool(), 1)
		}, ""},
		"a network that Multus adds": {func(f *HealthFacts) { f.failOnLAN("Link not found").networks = nil }, "failed LinkMissing []"},
		"a kept IP is in use again": {func(f *HealthFacts) {
			f.fillPool(t, f.defaultPool(), 1)
			f.failOnLAN("kept [allod:AddressKept 192.168.10.0]")
		}, "failed PodsWaiting [] explain"},
		"a kept IP of another namespace": {func(f *HealthFacts) {
			f.addSticky(t, block.Owner{Namespace: "lab"})
			f.failOnLAN("kept [allod:AddressKept 192.168.10.5]")
		}, "failed AddressKept [] who-has"},
		"the same IP in a form that no agent writes": {func(f *HealthFacts) {
			f.addSticky(t, block.Owner{Namespace: "lab"})
			f.failOnLAN("kept [allod:AddressKept ::ffff:192.168.10.5]")
		}, "failed PodsWaiting [] explain"},
		"a kept IP that is no IP": {func(f *HealthFacts) { f.failOnLAN("kept [allod:AddressKept 192.168.10.5/32]") }, "failed PodsWaiting [] explain"},
		"a served network that Multus has not reported": {func(f *HealthFacts) {
			f.defineLAN(`"type": "allod", "ipv4Pools": ["lan"], "routes": []`)
			f.runPod(own, asks)
			f.fillPoolOn(t, "net1", f.defaultPool(), 1)
		}, ""},
		"an unknown network": {func(f *HealthFacts) { f.runPod(own, map[string]string{multus.NetworksKey: "other"}) }, ""},
		"an unknown webhook": {func(f *HealthFacts) { f.addWebhook(nil); f.failOnLAN("down [allod:WebhookDown other]") }, "failed PodsWaiting [] explain"},
		"a reserved IP": {func(f *HealthFacts) {
			f.runPod("192.168.10.9", nil)
			f.snapshot.value.Reservations = []pool.Reservation{{Name: "static", CIDRs: []netip.Prefix{netip.MustParsePrefix("192.168.10.9/32")}}}
		}, ""},
		"a node's IP": {func(f *HealthFacts) { f.report("n1").Networks[0].LinkAddresses = []string{"192.168.10.5/28"} }, "warning PoolHasNodeIP"},
		"a pod has it": {func(f *HealthFacts) {
			f.fillPool(t, f.defaultPool(), 2)
			f.report("n1").Networks[0].LinkAddresses = []string{"192.168.10.2/28"}
		}, "failed PoolHasNodeIP"},
		"its gateway": {func(f *HealthFacts) {
			f.report("n1").Networks[0].LinkAddresses = []string{"192.168.10.1/28", "10.9.0.1/8"}
		}, ""},
		"a wider LAN": {func(f *HealthFacts) {
			f.defaultPool().Spec.Gateway, f.report("n1").Networks[0].LinkAddresses = pool.Gateway{}, []string{"192.168.10.200/24"}
		}, "note PoolNarrowerThanLink"},
		"another subnet": {func(f *HealthFacts) { f.report("n1").Networks[0].LinkAddresses = []string{"192.168.1.11/24"} }, "note PoolOutsideLink"},
		"another family": {func(f *HealthFacts) { f.report("n1").Networks[0].LinkAddresses = []string{"fd00::1/64"} }, ""},
		"a VLAN of the link": {func(f *HealthFacts) {
			n := &f.report("n1").Networks[0]
			n.Plugin, n.LinkAddresses = "vlan", []string{"192.168.1.11/24"}
		}, ""},
		"no segment": {func(f *HealthFacts) {
			n := &f.report("n1").Networks[0]
			n.Segment, n.LinkAddresses = false, []string{"192.168.1.11/24"}
		}, ""},
		"a free router's IP":         {func(f *HealthFacts) { f.defineLAN(withRouter) }, ""},
		"a pod has the router's IP":  {func(f *HealthFacts) { takeRouterIP(f) }, "warning RouterIPInUse [shop/web]"},
		"an absent pod has it":       {func(f *HealthFacts) { takeRouterIP(f).uid = "other" }, ""},
		"the router asks for its IP": {func(f *HealthFacts) { takeRouterIP(f).ours = []string{annotation.AddrsKey} }, ""},
		"it asks in an entry":        {func(f *HealthFacts) { takeRouterIP(f).ours = []string{annotation.NetworksKey} }, ""},
		"it asks Multus":             {func(f *HealthFacts) { takeRouterIP(f).networks[0].IPs = []string{"192.168.10.2/24"} }, ""},
		"the router is a host": {func(f *HealthFacts) {
			takeRouterIP(f)
			f.snapshot.value.Reservations = []pool.Reservation{{Name: "vms", Hosts: []pool.MACReservation{{Addrs: []netip.Addr{netip.MustParseAddr("192.168.10.2")}}}}}
		}, ""},
		"a pool in the Service range": {func(f *HealthFacts) {
			f.snapshot.value.Reservations = []pool.Reservation{{Name: pool.ClusterReservation, CIDRs: []netip.Prefix{f.defaultPool().Spec.CIDR}}}
		}, "warning PoolReserved [] show reservations"},
		"no uplink": {func(f *HealthFacts) { f.report("n1").Networks[0].Isolated = true }, "note BridgeIsolated"},
		"a webhook on the other plugin's network": {func(f *HealthFacts) { f.addWebhook(nil) }, ""},
		"a pod waits for that webhook":            {func(f *HealthFacts) { f.addWebhook(nil); f.failOnLAN("down [allod:WebhookDown hook]") }, "failed WebhookDown [] patch"},
		"a dead webhook on the LAN":               {func(f *HealthFacts) { f.addWebhook(asks); f.failOnLAN("down [allod:WebhookDown hook]") }, "failed WebhookCanDeadlock [] patch"},
		"before Multus":                           {func(f *HealthFacts) { f.runPod(own, asks) }, "failed PodLacksNetwork [shop/web] delete pod"},
		"without Multus":                          {func(f *HealthFacts) { f.runPod(own, asks); f.report("n1").CNI.Multus = nodecheck.MultusAbsent }, "failed MultusBypassed [shop/web]"},
		"Multus crashes":                          {func(f *HealthFacts) { f.runPod(own, asks); f.addMultus(nodecheck.MultusAbsent, false) }, "failed MultusNotRunning [shop/web]"},
		"Multus crashes after it has worked":      {func(f *HealthFacts) { f.addMultus(nodecheck.MultusCalled, false) }, "warning MultusNotRunning []"},
		"Multus writes to another directory":      {func(f *HealthFacts) { f.addMultus(nodecheck.MultusAbsent, true) }, "warning MultusBypassed []"},
		"Multus works":                            {func(f *HealthFacts) { f.addMultus(nodecheck.MultusCalled, true) }, ""},
		"a pool in Calico's":                      {(*HealthFacts).addCalico, "warning PoolInPodCIDR []"},
		"the same during a migration":             {func(f *HealthFacts) { f.addCalico(); f.isMigrating.value = true }, ""},
		"cni.exclusive":                           {func(f *HealthFacts) { f.report("n1").CNI.Multus = nodecheck.MultusRenamedByCilium }, "warning MultusDisabledByCilium []"},
		"other directory":                         {func(f *HealthFacts) { f.report("n1").Conditions[0].Reason = nodecheck.PluginNotSearched }, "warning PluginNotSearched [] preflight --pod-network=false"},
		"a misspelt pool":                         {func(f *HealthFacts) { f.defineLAN(wrongPool) }, "warning NoPoolForNetwork []"},
		"a pod waits for it":                      {func(f *HealthFacts) { f.defineLAN(wrongPool); f.failOnLAN("no pool [allod:NoEligiblePool lna]") }, "failed NoPoolForNetwork []"},
		"a misspelt field":                        {func(f *HealthFacts) { f.defineLAN(`"type": "allod", "pool": 1`); f.failOnLAN("unknown") }, "failed NetworkInvalid [] edit"},
		"a trailing comma": {func(f *HealthFacts) {
			f.defineLAN(`"type": "allod",`)
			f.addPod("web", "n1", "invalid character").networks = multus.ParseNetworks("lan", "shop")
		}, "failed NetworkInvalid [] edit"},
		"a static IP of another pool": {func(f *HealthFacts) {
			f.runPod(own, has)
			f.runningPods[0].ours = []string{annotation.AddrsKey}
			f.fillPoolOn(t, "net1", f.defaultPool(), 1)
			f.addPool("lna", "10.9.0.0/24")
			f.defineLAN(wrongPool + `, "routes": []`)
		}, "warning AddressOutsideNetwork [] explain"},
		"a static IP, and the network's pool is missing": {func(f *HealthFacts) {
			f.runPod(own, has)
			f.runningPods[0].ours = []string{annotation.AddrsKey}
			f.fillPoolOn(t, "net1", f.defaultPool(), 1)
			f.defineLAN(wrongPool + `, "routes": []`)
		}, "warning NoPoolForNetwork []"},
		"an implied family": {func(f *HealthFacts) {
			f.addPool("six", "fd00:10::/64")
			f.defineLAN(`"type": "allod", "ipv6Pools": ["six"]`)
		}, ""},
		"only a range for static IPs": {func(f *HealthFacts) { f.addStaticPool(); f.defineLAN(`"type": "allod", "ipv4Pools": ["fixed"]`) }, ""},
		"a misspelt range":            {func(f *HealthFacts) { f.addStaticPool(); f.defineLAN(`"type": "allod", "ipv4Pools": ["fixed/sattic"]`) }, "warning NoPoolForNetwork []"},
		"an unused family":            {func(f *HealthFacts) { f.defineLAN(`"type": "allod", "families": ["IPv4"], "ipv6Pools": ["six"]`) }, "warning NetworkIgnoresPools [] edit"},
		"Calico's range":              {func(f *HealthFacts) { f.runPod("192.168.10.9", nil) }, "warning PoolSharedWithPlugin [shop/web]"},
		"an eth0 from an ADD":         {func(f *HealthFacts) { f.runPod("192.168.10.0", nil); f.fillPool(t, f.defaultPool(), 1) }, ""},
		"another IPAM":                {func(f *HealthFacts) { f.runPod(own, has); f.defineLAN(other) }, "warning PoolSharedWithPlugin [shop/web]"},
		"only the ends are left": {func(f *HealthFacts) {
			f.defaultPool().Spec.Ranges = []pool.AddressRange{{Addresses: []pool.Interval{"192.168.10.0"}}}
			f.defaultPool().Spec = f.defaultPool().Spec.WithDefaults()
		}, "warning PoolReserved [] show"},
		"no network":              {func(f *HealthFacts) { f.runPod(own, map[string]string{annotation.StickyKey: "Retain"}) }, "warning AnnotationIgnored [shop/web] explain"},
		"a wrong prefix":          {func(f *HealthFacts) { f.runPod(own, map[string]string{"allod.io/sticky": "Retain"}) }, "warning AnnotationIgnored [shop/web] explain"},
		"Antrea's key for our IP": {func(f *HealthFacts) { f.runPod(own, map[string]string{"ipam.antrea.io/pod-ips": "192.168.10.9"}) }, "warning AnnotationIgnored [shop/web] explain"},
		"Antrea's key for its IP": {func(f *HealthFacts) { f.runPod(own, map[string]string{"ipam.antrea.io/pod-ips": "172.30.0.9"}) }, ""},
		"the pod has that IP": {func(f *HealthFacts) {
			f.runPod(own, map[string]string{"ipam.antrea.io/pod-ips": "192.168.10.5", multus.NetworksKey: "lan", multus.StatusKey: has[multus.StatusKey]})
		}, ""},
		"on the StatefulSet": {func(f *HealthFacts) {
			f.runPod(own, has)
			f.misplaced.value = map[string][]string{"shop/web": {annotation.StickyKey}}
		}, "warning AnnotationIgnored [shop/web] explain"},
		"an unknown error": {func(f *HealthFacts) { f.failOnLAN("pool lan is on fire [allod:Later]") }, "failed PodsWaiting [] explain"},
		"a forged subject": {func(f *HealthFacts) { f.failOnLAN("kept [allod:AddressKept --force]") }, "failed PodsWaiting [] explain"},
		"a kept IP":        {func(f *HealthFacts) { f.failOnLAN("kept [allod:AddressKept 192.168.10.5]") }, "failed AddressKept [] release 192.168.10.5"},
		"a shifted list":   {func(f *HealthFacts) { f.failOnLAN("in use [allod:ReplicaIPsChanged 192.168.10.5]") }, "failed ReplicaIPsChanged [] show addresses -n shop"},
		"a short wait":     {func(f *HealthFacts) { f.failOnLAN("in use [allod:OwnerEnding n2]") }, "note OwnerEnding []"},
		"a long wait":      {func(f *HealthFacts) { f.failOnLAN("in use [allod:OwnerEnding n2]").since = now.Add(-time.Hour) }, "failed OwnerEnding [] explain node n2"},
		"no link":          {func(f *HealthFacts) { f.failOnLAN("Link not found") }, "failed LinkMissing []"},
		"no plugin":        {func(f *HealthFacts) { f.failOnLAN(`failed to find plugin \"macvlan\" in path [/opt/cni/bin]`) }, "failed PluginNotFound []"},
		"no definition": {func(f *HealthFacts) {
			f.failOnLAN("cannot find a network-attachment-definition (lan) in namespace (lab)")
		}, "failed NetworkNotFound []"},
	} {
		f := healthyFacts(2)
		f.installBeside()
		tt.change(&f)
		var got []string
		for _, found := range Judge(f, problem.Agent).Findings {
			_, command, _ := strings.Cut(found.Command.String(), " ")
			got = append(got, fmt.Sprintf("%s %s %v %s", found.State, cmp.Or(found.Reason, found.Code), found.Pods, command))
		}
		if len(got) != min(len(tt.want), 1) || !strings.HasPrefix(cmp.Or(got...), tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

// The pod has got an IP on the network "pods" since its last Event.
func TestNextAddThatWaitsKeepsItsEvent(t *testing.T) {
	for network, isKept := range map[string]bool{"lan": true, "pods": false} {
		f := healthyFacts(2)
		f.fillPool(t, f.addPool("small", "10.9.0.0/24"), 1)
		pod := f.addPod("web", "n1", `[shop/web/u0:net]: error adding container to network "`+network+`": in use [allod:OwnerEnding n2]`)
		pod.uid, pod.since, pod.eventAt = "u0", time.Time{}, time.Time{}
		if waiting := f.listWaitingPods(); len(waiting) != 1 || (waiting[0].event != "") != isKept {
			t.Errorf("after a refusal on %s: %+v", network, waiting)
		}
	}
}

func TestTaintIsAdvisedOnlyIfMissing(t *testing.T) {
	for _, hasTaint := range []bool{false, true} {
		found := healthyFacts(1).downNodeFinding([]nodeFacts{{name: "n1", isOutOfService: hasTaint}})
		if strings.Contains(found.Command.String(), "taint") == hasTaint {
			t.Errorf("with the taint %t: %+v", hasTaint, found)
		}
	}
	found := healthyFacts(1).downNodeFinding([]nodeFacts{{name: "n1", isOutOfService: true}, {name: "n2"}})
	if !strings.Contains(found.Command.String(), "taint node n2") {
		t.Errorf("the second node lacks the taint: %+v", found)
	}
}

func TestNoAdviceDeletesALauncher(t *testing.T) {
	r := Report{Findings: []Finding{{Code: catalog.LinkRecreated, Pods: []string{"shop/web", "shop/virt-launcher-db-x"}}}}
	for i, pod := range r.Findings[0].Pods {
		if got := r.AboutPod(pod)[0].Command.String(); (got == "") != (i == 1) {
			t.Errorf("%s: %q", pod, got)
		}
	}
}

// addSticky gives 192.168.10.5 to a replica, which runs if o has a node.
func (f *HealthFacts) addSticky(t *testing.T, o block.Owner) {
	t.Helper()
	f.fillPool(t, f.defaultPool(), 1)
	o.Pod, o.Keeper, o.Network, o.IfName = "db-0", block.StatefulSetKind+"/db", "lan", "net1"
	b, _, err := f.snapshot.value.Blocks[0].Assign(netip.MustParseAddr("192.168.10.5"), block.Request{Handle: o.StickyHandle(), Type: block.Sticky, Owner: o, Now: now})
	if err != nil {
		t.Fatal(err)
	}
	f.snapshot.value.Blocks[0].Block = b
}

func TestFullPoolOffersOnlyItsOwnRetainedIPsForRelease(t *testing.T) {
	for _, tt := range []struct {
		node, pool      string
		isInRange, want bool
	}{{"", "lan", true, true}, {"n1", "lan", true, false}, {"", "other", true, false}, {"", "lan", false, false}} {
		f := healthyFacts(2)
		f.installBeside()
		f.addSticky(t, block.Owner{Namespace: "shop", Node: tt.node})
		if got := f.withUnusedIPs(Finding{}, tt.pool, func(netip.Addr) bool { return tt.isInRange }); (got.Next != "") != tt.want {
			t.Errorf("%+v: %+v", tt, got)
		}
	}
}

func TestNoAdviceUntaintsANodeThatIsOff(t *testing.T) {
	f, p := healthyFacts(1), Part{}
	f.nodes.value[0].isReady, f.nodes.value[0].isOutOfService = false, true
	if f.addNodesStillOutOfService(&p); len(p.findings) > 0 {
		t.Errorf("got %+v", p.findings)
	}
}

func TestNoAdviceDeletesAPodForANetworkThatMayNotBeAllods(t *testing.T) {
	var f HealthFacts
	pod := runningPod{lacking: multus.ParseNetworks("lan", "shop"), ours: []string{annotation.StickyKey}}
	unread, other := f, f
	unread.definitions.err = errors.New("timeout")
	other.defineLAN(`"type": "dhcp"`)
	if a, b, c := f.listLacking(pod), unread.listLacking(pod), other.listLacking(pod); len(a) != 1 || len(b)+len(c) > 0 {
		t.Errorf("a missing definition: %v; an unread one: %v; that of another plugin: %v", a, b, c)
	}
}

func TestEarlyReleaseIsAdvisedOnlyForALeakWithoutASandbox(t *testing.T) {
	for i, change := range []func(*view.Problem){
		func(*view.Problem) {},
		func(p *view.Problem) { p.Allocation.Node = "n1" },
		func(p *view.Problem) { p.AddressSpace = "blue" },
		func(p *view.Problem) { p.Allocation.Service = "web" },
		func(p *view.Problem) { p.Allocation.SharingKey = "dns" },
		func(p *view.Problem) { p.Code = audit.UsedNotAllocated },
	} {
		p := view.Problem{Code: audit.LeakedAddress, Severity: audit.SeverityNotice, Action: problem.Plain("wait"), Allocation: &view.AddressRow{Address: "10.0.0.1"}}
		change(&p)
		if got := healthyFacts(1).findingOfProblems([]view.Problem{p}); strings.Contains(got.Next, "release 10.0.0.1") != (i == 0) {
			t.Errorf("%+v: %s", p, got.Next)
		}
	}
}

func TestNetworkWithoutPoolsNamesNone(t *testing.T) {
	var f HealthFacts
	for section, want := range map[string]int{`"type": "allod", "addressSpace": "blue"`: 0, `"type": "allod", "ipv4Pools": ["office"]`: 1} {
		f.defineLAN(section)
		if got := f.ListNetworksOfPool(pool.Pool{Name: "office"}); len(got) != want {
			t.Errorf("%s: the pool has the networks %v", section, got)
		}
	}
}

func TestTunnelsAreNotAdvisedBesideAnotherPlugin(t *testing.T) {
	f := healthyFacts(2)
	f.installBeside()
	const advised = "configure --node-network Enabled"
	f.tunnels.value.Problems = []tunnels.Problem{{Code: tunnels.NetworkOff, Severity: audit.SeverityNotice, Message: problem.Plain(advised)}}
	if l, _ := f.ListTunnels(problem.Agent); l.Problems[0].Message.String() == advised {
		t.Errorf("got %+v", l.Problems)
	}
}

// addStaticPool adds the pool "fixed", whose only range has a name.
func (f *HealthFacts) addStaticPool() {
	f.addPool("fixed", "10.9.0.0/24")
	spec := &f.snapshot.value.Pools[len(f.snapshot.value.Pools)-1].Spec
	spec.Ranges = []pool.AddressRange{{Name: "static", Addresses: []pool.Interval{"10.9.0.16/28"}}}
	*spec = spec.WithDefaults()
}
