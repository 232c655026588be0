// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

const testMAC = "02:00:00:00:00:0a"

// lanStage is a healthy cluster with the LAN pool lan and its network. The pod "other" has 10.1.0.7 there.
type lanStage struct{ *clustertest.Server }

func newLANStage(t *testing.T) lanStage {
	server, nodes := clustertest.NewHealthyCluster(t, 1)
	s := lanStage{server}
	nodes[0].Report.Status.CNI.Multus = nodecheck.MultusCalled
	s.PutNodes(nodes)
	s.putLANPool(false)
	s.PutNetwork("lan", "macvlan", "lan")
	s.PutBlock("lan", "10.1.0.0/28", "7 allocated lan.o 5 type=workload pod=shop/other uid=o cid=o node=n0 net=lan if=net1")
	return s
}

func (s lanStage) putLANPool(isDisabled bool) {
	s.PutPool("lan", func(spec *pool.Spec) {
		*spec = pool.Spec{CIDR: netip.MustParsePrefix("10.1.0.0/26"), BlockSize: 28, AssignmentMode: pool.Manual, Disabled: isDisabled}
	})
}

func (s lanStage) reserve(addrs string) {
	if addrs != "" {
		s.reserveFor(testMAC, addrs)
	}
}

func (s lanStage) reserveFor(mac, addrs string) {
	s.PutYAML(`apiVersion: ipam.allod.io/v1alpha1, kind: IPReservation, metadata: {name: vms}, spec: {hosts: [{mac: "` + mac + `", addresses: [` + addrs + `]}]}`)
}

// putOwner adds the running pod "app" or the stopped VM "app". Its eth0 has 10.64.99.2. With isOnLAN, its net1 has 10.1.0.21.
func (s lanStage) putOwner(kind, annotations string, isOnLAN bool) {
	owner, networks := " 5 type=vm vm=app vmuid=app pod=shop/ ", ""
	if kind == "pod" {
		owner = " 5 type=workload pod=shop/app uid=app cid=c node=n0 "
	}
	s.Put(v1alpha1.FromHandle("net.c", datastore.Handle{Addrs: []netip.Addr{netip.MustParseAddr("10.64.99.2")}}))
	s.PutBlock("v4", "10.64.99.0/28", "2 allocated net.c"+owner+"net=net if=eth0")
	if isOnLAN {
		s.Put(v1alpha1.FromHandle("lan.c", datastore.Handle{Addrs: []netip.Addr{netip.MustParseAddr("10.1.0.21")}}))
		s.PutBlock("lan", "10.1.0.16/28", "5 allocated lan.c"+owner+"net=lan if=net1")
		networks = ", {name: lan, multus: {networkName: lan}}"
	}
	if kind == "vm" {
		s.PutYAML(`apiVersion: kubevirt.io/v1, kind: VirtualMachine, metadata: {namespace: shop, name: app, uid: app}, spec: {template: {
			metadata: {annotations: {` + annotations + `}}, spec: {networks: [{name: default, pod: {}}` + networks + `],
			domain: {devices: {interfaces: [{name: default}, {name: lan, macAddress: "` + testMAC + `"}]}}}}}`)
		return
	}
	if isOnLAN && !strings.Contains(annotations, "cncf.io/networks") {
		annotations = `k8s.v1.cni.cncf.io/networks: '[{"name": "lan", "mac": "` + testMAC + `"}]', ` + annotations
	}
	if isOnLAN {
		annotations = `k8s.v1.cni.cncf.io/network-status: '[{"name": "shop/lan", "interface": "net1", "mac": "` + testMAC + `", "ips": ["10.1.0.21"]}]', ` + annotations
	}
	s.PutYAML(`apiVersion: v1, kind: Pod, metadata: {namespace: shop, name: app, uid: app, annotations: {` + annotations + `}},
		spec: {nodeName: n0}, status: {phase: Running, podIP: 10.64.99.2, podIPs: [{ip: 10.64.99.2}]}`)
}

// expectWords checks that the JSON or the verbose text of an explanation has each of the phrases, or lacks those with "!".
func expectWords(t *testing.T, s lanStage, object string, phrases ...string) {
	t.Helper()
	asJSON, text := explainObject(t, s.Server, object, false)
	t.Log("\n" + text)
	all := strings.Join(strings.Fields(text+asJSON), " ")
	for _, phrase := range phrases {
		if words, isUnwanted := strings.CutPrefix(phrase, "!"); strings.Contains(all, words) == isUnwanted {
			t.Errorf("want %q", phrase)
		}
	}
}

func TestSourceAndNextStart(t *testing.T) {
	const fails, differs, replaced = "next start will fail", "and not", "a new start would not get this IP"
	const stays, changes = "survive a restart: yes", "survive a restart: no"
	for name, tt := range map[string]struct {
		kind, reserved, annotations string
		isDisabled                  bool
		want                        []string
	}{
		"automatic":       {kind: "pod", want: []string{"chosen automatically", `"source": "Automatic"`, "!" + replaced}},
		"kept":            {kind: "vm", want: []string{"sticky, from an earlier start", `"source": "Kept"`, stays}},
		"reserved":        {kind: "pod", reserved: "10.1.0.21", want: []string{"reserved for its MAC address", `"source": "Reserved"`, "!" + differs}},
		"another family":  {kind: "vm", reserved: `"fd00::5"`, want: []string{"!" + differs, stays}},
		"changed":         {kind: "vm", reserved: "10.1.0.6", want: []string{"takes effect at the next start", replaced, changes}},
		"in use":          {kind: "pod", reserved: "10.1.0.7", want: []string{"pod shop/other has", replaced}},
		"has the first":   {kind: "vm", reserved: "10.1.0.21, 10.1.0.6", want: []string{`"source": "Reserved"`, "!" + fails, "!" + differs, stays}},
		"has the second":  {kind: "vm", reserved: "10.1.0.6, 10.1.0.21", want: []string{"it is the first that is reserved", "!" + fails, changes}},
		"broadcast":       {kind: "vm", reserved: "10.1.0.63", want: []string{fails, "broadcast", changes}},
		"another pool":    {kind: "vm", reserved: "10.64.0.6", want: []string{"only if its IP lies in a pool", stays}},
		"disabled, kept":  {kind: "vm", reserved: "10.1.0.21", isDisabled: true, want: []string{"!" + fails, stays}},
		"disabled, new":   {kind: "vm", reserved: "10.1.0.6", isDisabled: true, want: []string{fails, "disabled", changes}},
		"disabled, a pod": {kind: "pod", reserved: "10.1.0.21", isDisabled: true, want: []string{fails, `"source": "Reserved"`}},
		"named": {
			kind: "vm", reserved: "10.1.0.6", annotations: "ipam.allod.io/ipAddrs: 10.1.0.21",
			want: []string{"requested by pod annotation ipam.allod.io/ipAddrs", `"source": "Named"`, "that wins", "!" + replaced, stays},
		},
		"named for Multus": {
			kind: "pod", reserved: "10.1.0.6", annotations: `k8s.v1.cni.cncf.io/networks: '[{"name": "lan", "mac": "` + testMAC + `", "ips": ["10.1.0.21/26"]}]'`,
			want: []string{"requested by the annotation for Multus", "that wins"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newLANStage(t)
			s.putLANPool(tt.isDisabled)
			s.reserve(tt.reserved)
			s.putOwner(tt.kind, tt.annotations, true)
			expectWords(t, s, tt.kind+"/app", tt.want...)
		})
	}
}

// The ADD refuses such an IP, so the prediction must know the same reservations.
func TestKeptIPThatBelongsToANodeDoesNotSurviveARestart(t *testing.T) {
	s := newLANStage(t)
	s.PutYAML(`apiVersion: ipam.allod.io/v1alpha1, kind: IPReservation, metadata: {name: ` + pool.ClusterReservation + `}, spec: {reservedCIDRs: [10.1.0.21/32]}`)
	s.putOwner("vm", "", true)
	expectWords(t, s, "vm/app", "survive a restart: no", "a new start would not get this IP")
}

func TestNextStartInANamespaceThatTheReservationExcludes(t *testing.T) {
	for name, tt := range map[string]struct{ reserved, annotations string }{
		"it has the IP":   {reserved: "10.1.0.21"},
		"it has another":  {reserved: "10.1.0.6"},
		"it names the IP": {reserved: "10.1.0.21", annotations: "ipam.allod.io/ipAddrs: 10.1.0.21"},
	} {
		for _, kind := range []string{"pod", "vm"} {
			t.Run(name+", "+kind, func(t *testing.T) {
				s := newLANStage(t)
				s.PutYAML(`apiVersion: ipam.allod.io/v1alpha1, kind: IPReservation, metadata: {name: vms},
					spec: {namespaceSelector: team=a, hosts: [{mac: "` + testMAC + `", addresses: [` + tt.reserved + `]}]}`)
				s.putOwner(kind, tt.annotations, true)
				s.PutYAML("apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {team: b}}")
				expectWords(t, s, kind+"/app", "next start will fail", "does not select namespace shop", "!takes effect", "!survive a restart: yes")
				s.PutYAML("apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {team: a}}")
				expectWords(t, s, kind+"/app", "!next start will fail")
			})
		}
	}
}

func TestMACAddresses(t *testing.T) {
	const otherMAC, conflict, unseen = "02:00:00:00:00:0b", "but that IP is reserved for", "where Allod cannot see it"
	for name, tt := range map[string]struct {
		mac, addr string // of the reservation
		want      []string
	}{
		"its own":           {testMAC, "10.1.0.21", []string{"matches MAC address " + testMAC + " in IPReservation vms", "!" + conflict}},
		"a wrong digit":     {otherMAC, "10.1.0.6", []string{testMAC + " has no MAC reservation", `"interfaceMAC": "` + testMAC, "!" + conflict}},
		"the IP of another": {otherMAC, "10.1.0.21", []string{"the MAC address " + testMAC + ", " + conflict + " MAC address " + otherMAC}},
	} {
		for _, kind := range []string{"pod", "vm"} {
			t.Run(name+", "+kind, func(t *testing.T) {
				s := newLANStage(t)
				s.reserveFor(tt.mac, tt.addr)
				s.putOwner(kind, "", true)
				expectWords(t, s, kind+"/app", append(tt.want, "!"+unseen)...)
			})
		}
	}
	t.Run("set by the network", func(t *testing.T) {
		s := newLANStage(t)
		s.reserve("10.1.0.6")
		s.putOwner("pod", "k8s.v1.cni.cncf.io/networks: lan", true)
		expectWords(t, s, "pod/app", unseen)
	})
}

// The pod has the IP of its eth0, and the ADD of its net1 is under way.
func TestPodThatWaitsForAStaticIP(t *testing.T) {
	for addr, want := range map[string]string{"10.1.0.7": "shop/other still has 10.1.0.7", "10.1.0.6": "!still has"} {
		s := newLANStage(t)
		s.PutBlock("v4", "10.64.99.0/28", "2 allocated net.c 5 type=workload pod=shop/app uid=app cid=c node=n0 net=net if=eth0")
		s.PutYAML(`apiVersion: v1, kind: Pod, spec: {nodeName: n0}, status: {phase: Pending},
			metadata: {namespace: shop, name: app, uid: app, annotations: {k8s.v1.cni.cncf.io/networks: lan, ipam.allod.io/ipAddrs: ` + addr + `}}`)
		expectWords(t, s, "pod/app", want, "!no interface has got")
	}
}

func TestPlainRequestForALANPool(t *testing.T) {
	const ofPool, skipped = "ipam.allod.io/ipv4pools: lan", "namespace shop is skipped for pool lan"
	for name, tt := range map[string]struct {
		kind, ofOwner, ofNamespace string
		isOnLAN                    bool
		want                       []string
	}{
		"the IPs are divided": {"pod", `ipam.allod.io/ipAddrs: "10.64.99.2, 10.1.0.21"`, "", true, []string{
			`eth0 on network net: pod annotation ipam.allod.io/ipAddrs: ["10.64.99.2"]`,
			`net1 on network lan: pod annotation ipam.allod.io/ipAddrs: ["10.1.0.21"]`, "!no interface has got", "!outside the pools",
		}},
		"the namespace's pool goes to the LAN": {"pod", "", ofPool, true, []string{
			"eth0 on network net: no annotation applies", `net1 on network lan: namespace annotation ipam.allod.io/ipv4pools: ["lan"]`, "!" + skipped,
		}},
		"a pod without the network": {"pod", "", ofPool, false, []string{"eth0 on network net: no annotation applies", skipped, "!will fail"}},
		"a VM without the network":  {"vm", "", ofPool, false, []string{skipped, "sticky, from an earlier start", "!will fail"}},
		"a VM with the network":     {"vm", "", ofPool, true, []string{"!" + skipped, "!will fail"}},
		"a VM's own request":        {"vm", ofPool, "", false, []string{"next start will fail", "no network of the pod on that LAN"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newLANStage(t)
			s.PutYAML("apiVersion: v1, kind: Namespace, metadata: {name: shop, annotations: {" + tt.ofNamespace + "}}")
			s.putOwner(tt.kind, tt.ofOwner, tt.isOnLAN)
			expectWords(t, s, tt.kind+"/app", tt.want...)
			for _, f := range diagnose.Judge(readStatus(t, s.Server), problem.Agent).Findings { // They include those of check.
				if strings.Contains(fmt.Sprint(f), "shop/app") {
					t.Errorf("status reports %+v", f)
				}
			}
		})
	}
}

func TestRehearsalOfAWaitingPod(t *testing.T) {
	for name, tt := range map[string]struct {
		ofPod, ofNamespace string
		want               []string
	}{
		"automatic": {"", "", []string{"Would get: 10.64.0.1 on eth0 chosen automatically", `"source": "Automatic"`}},
		"named":     {"ipam.allod.io/ipAddrs: 10.64.0.9", "", []string{"10.64.0.9 on eth0 requested by pod annotation", `"source": "Named"`}},
		"skipped":   {"", "ipam.allod.io/ipv4pools: lan", []string{"Would get: 10.64.0.1", "is skipped for pool lan"}},
		"refused":   {"ipam.allod.io/ipAddrs: 10.1.0.9", "", []string{"has no IP address: pod annotation", "no network of the pod on that LAN", "!Would get"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newLANStage(t)
			s.PutYAML("apiVersion: v1, kind: Namespace, metadata: {name: shop, annotations: {" + tt.ofNamespace + "}}")
			s.PutYAML("apiVersion: v1, kind: Pod, metadata: {namespace: shop, name: app, uid: app, annotations: {" + tt.ofPod + "}}, spec: {nodeName: n0}")
			expectWords(t, s, "pod/app", tt.want...)
		})
	}
}

func TestStoppedVMThatItsReservationKeepsFromStarting(t *testing.T) {
	for want, listed := range map[string]string{ // the VM has 10.64.99.0
		"two MAC addresses":  `{mac: "02:00:00:00:00:0a", addresses: [10.64.99.0]}, {mac: "02:00:00:00:00:0b", addresses: [10.64.99.0]}`,
		"pod shop/other has": `{mac: "02:00:00:00:00:0a", addresses: [10.64.98.5]}`,
	} {
		s := clustertest.NewCluster(t, 16)
		for _, fields := range []string{
			`apiVersion: kubevirt.io/v1, kind: VirtualMachine, metadata: {namespace: shop, name: db, uid: db}, spec: {template: {spec:
				{networks: [{name: lan, multus: {}}], domain: {devices: {interfaces: [{name: lan, macAddress: 02-00-00-00-00-0A}]}}}}}`,
			`apiVersion: ipam.allod.io/v1alpha1, kind: IPReservation, metadata: {name: vms}, spec: {hosts: [` + listed + `]}`,
			`apiVersion: ipam.allod.io/v1alpha1, kind: IPAMBlock, metadata: {name: 10-64-99-0-28}, spec: {format: 1, cidr: 10.64.99.0/28, sequence: "5", queue: 1-15,
				slots: [0 allocated lan.c 5 type=vm vm=db vmuid=db pod=shop/ net=lan if=net1]}`,
			`apiVersion: ipam.allod.io/v1alpha1, kind: IPAMBlock, metadata: {name: 10-64-98-0-28}, spec: {format: 1, cidr: 10.64.98.0/28, sequence: "5", queue: "0-4,6-15",
				slots: [5 allocated lan.d 5 type=workload pod=shop/other uid=o cid=d node=node-12 net=lan if=net1]}`,
		} {
			var object map[string]any
			must(t, yaml.Unmarshal([]byte("{"+fields+"}"), &object))
			s.Put(object)
		}
		_, text := explainObject(t, s, "vm/db", false)
		if text = strings.Join(strings.Fields(text), " "); !strings.Contains(text, want) {
			t.Errorf("want a warning with %q in\n%s", want, text)
		}
	}
}

// putStoppedVM adds the VM "app", whose only interface is on the network lan.
func (s lanStage) putStoppedVM(ifName string) {
	s.PutYAML(`apiVersion: kubevirt.io/v1, kind: VirtualMachine, metadata: {namespace: shop, name: app, uid: app}, spec: {template: {spec: {
		networks: [{name: ` + ifName + `, multus: {networkName: lan}}], domain: {devices: {interfaces: [{name: ` + ifName + `, macAddress: "` + testMAC + `"}]}}}}}`)
}

func TestFirstStartOfAVM(t *testing.T) {
	const promise, yes, no = "gets one when it starts", `"survivesRestart": "yes"`, `"survivesRestart": "no"`
	const excluded, unknown = "does not select namespace shop", `"survivesRestart": "unknown"`
	for name, tt := range map[string]struct {
		reserved, selector      string
		hasOtherVM, isForbidden bool
		want                    []string
	}{
		"a free IP":                {reserved: "10.1.0.6", want: []string{promise, yes, "shop/app, stopped", `"survivesMigration": "yes"`}},
		"an excluded namespace":    {reserved: "10.1.0.6", selector: "team=a", want: []string{"will fail", excluded, no, "!" + promise}},
		"a pod has the IP":         {reserved: "10.1.0.7", want: []string{"pod shop/other has", no, "!" + promise}},
		"a stopped VM has the IP":  {reserved: "10.1.0.21", hasOtherVM: true, want: []string{"VM shop/old has", no, "!" + promise}},
		"a deleted VM has the IP":  {reserved: "10.1.0.21", want: []string{promise, yes, "!shop/old"}},
		"an IP of another network": {reserved: "10.9.0.6", selector: "team=a", want: []string{promise, yes}},
		"an unreadable network":    {reserved: "10.1.0.6", isForbidden: true, want: []string{unknown, "this account may not read", "!" + excluded, "!" + promise}},
		"unreadable, and excluded": {reserved: "10.1.0.6", selector: "team=a", isForbidden: true, want: []string{unknown, excluded, "!" + promise}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newLANStage(t)
			s.PutYAML(fmt.Sprintf(`apiVersion: ipam.allod.io/v1alpha1, kind: IPReservation, metadata: {name: vms},
				spec: {namespaceSelector: %q, hosts: [{mac: %q, addresses: [%s]}]}`, tt.selector, testMAC, tt.reserved))
			s.PutBlock("lan", "10.1.0.16/28", "5 allocated lan.old 5 type=vm vm=old vmuid=old pod=shop/ net=lan if=net1")
			s.putStoppedVM("lan")
			if tt.hasOtherVM {
				s.PutYAML("apiVersion: kubevirt.io/v1, kind: VirtualMachine, metadata: {namespace: shop, name: old, uid: old}")
			}
			if tt.isForbidden {
				s.Refuse(definitionsResource)
			}
			expectWords(t, s, "vm/app", tt.want...)
		})
	}
}

func TestRenamedInterfaceWithTheReservedMAC(t *testing.T) {
	const yes, no = `"survivesRestart": "yes"`, `"survivesRestart": "no"`
	keeps := []string{yes, `"source": "Reserved"`, `"interfaceName": "nic0"`, `"interfaceMAC": "` + testMAC, "!but that IP", "!has to wait"}
	for name, tt := range map[string]struct {
		record, pool string
		want         []string
	}{
		"the same VM":          {"vmuid=app net=lan", "lan", keeps},
		"a recreated VM":       {"vmuid=earlier net=lan", "lan", keeps},
		"another network":      {"vmuid=app net=old", "lan", keeps},
		"a network without it": {"vmuid=app net=old", "tiny", []string{no, `!"source": "Reserved"`}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newLANStage(t)
			s.PutNetwork("lan", "bridge", tt.pool)
			s.reserve("10.1.0.21")
			s.Put(v1alpha1.FromHandle("lan.c", datastore.Handle{Addrs: []netip.Addr{netip.MustParseAddr("10.1.0.21")}}))
			s.PutBlock("lan", "10.1.0.16/28", "5 allocated lan.c 5 type=vm vm=app pod=shop/ if="+clustertest.LinkOfLAN+" "+tt.record)
			s.putStoppedVM("nic0")
			expectWords(t, s, "vm/app", tt.want...)
		})
	}
}
