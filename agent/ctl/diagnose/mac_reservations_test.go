// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam/pool"
)

const guestMAC = "02:00:00:00:00:0a"

// lanSite has the VM "db", which runs with 10.1.0.100 and fd00:1::64.
type lanSite struct {
	*clustertest.Server
	launcher *corev1.Pod
}

func newLANSite(t *testing.T) lanSite {
	s, nodes := clustertest.NewHealthyCluster(t, 2)
	s.PutNodes(nodes)
	s.PutLAN("10.1.0.1")
	return lanSite{s, s.PutLANGuest(clustertest.LANGuest{Name: "db", MAC: guestMAC, Addrs: []string{"10.1.0.100", "fd00:1::64"}})}
}

func (s lanSite) reserve(addrs, selector string) {
	s.PutYAML(fmt.Sprintf(`apiVersion: ipam.allod.io/v1alpha1, kind: IPReservation, metadata: {name: vms},
		spec: {namespaceSelector: %q, hosts: [{mac: %q, addresses: [%s]}]}`, selector, guestMAC, addrs))
}

func (s lanSite) changeLauncher(change func(*corev1.Pod)) {
	change(s.launcher)
	s.Put(s.launcher)
}

// putPod adds the pod "app" with an interface on a network of the pool lan.
func (s lanSite) putPod(network, mac, addr string) {
	s.PutBridge(network, `"ipam":{"type":"allod","ipv4Pools":["lan"]}`)
	s.PutYAML(fmt.Sprintf(`apiVersion: v1, kind: Pod, spec: {nodeName: n0}, status: {phase: Running},
		metadata: {namespace: shop, name: app, uid: app, annotations: {%s: '[{"name": %q, "mac": %q}]'}}`, multus.NetworksKey, network, mac))
	s.PutOnLAN("app", "type=workload pod=shop/app uid=app cid=c node=n0 if=net1 net="+network, addr)
}

// summarizeFindings returns the code and the pods of each finding whose code starts with prefix.
func summarizeFindings(r Report, prefix string) string {
	var all []string
	for _, f := range r.Findings {
		if strings.HasPrefix(f.Code, prefix) {
			all = append(all, fmt.Sprint(f.State, " ", f.Code, f.Pods))
		}
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

func TestIPThatDiffersFromItsReservation(t *testing.T) {
	const db = "[shop/virt-launcher-db-a]"
	const restart, blocked, outside = "warning ReservationNotApplied", "warning ReservationBlocked", "warning ReservationOutsideNetwork"
	toOtherPool := func(s lanSite) { s.PutBridge("lan", `"ipam":{"type":"allod","ipv4Pools":["tiny"]}`) }
	keptForTwin := func(s lanSite) {
		s.PutOnLAN("vlan.shop-twin", "type=vm vm=twin vmuid=twin pod=shop/ net=vlan if=net1", "10.1.0.31")
	}
	instanceIs := func(status string) func(lanSite) {
		return func(s lanSite) {
			s.PutYAML(`apiVersion: kubevirt.io/v1, kind: VirtualMachineInstance, metadata: {namespace: shop, name: db, uid: vmi-db}, status: {` + status + `},
				spec: {networks: [{name: lan, multus: {}}], domain: {devices: {interfaces: [{name: lan, macAddress: "` + guestMAC + `"}]}}}`)
		}
	}
	for name, tt := range map[string]struct {
		reserved, selector string
		change             func(lanSite)
		want               string
	}{
		"both families agree":          {reserved: `10.1.0.100, "fd00:1::64"`},
		"only IPv4 is reserved":        {reserved: "10.1.0.100"},
		"only IPv6 is reserved":        {reserved: `"fd00:1::64"`},
		"it has the first of two":      {reserved: "10.1.0.100, 10.1.0.31"},
		"it is reserved elsewhere too": {reserved: "10.9.0.40, 10.1.0.100"},
		"another IP":                   {reserved: "10.1.0.31", want: restart + db},
		"another IPv6 address":         {reserved: `10.1.0.100, "fd00:1::31"`, want: restart + db},
		"both families differ":         {reserved: `10.1.0.31, "fd00:1::31"`, want: restart + db},
		"it has the second of two":     {reserved: "10.1.0.31, 10.1.0.100", want: restart + db},
		"the broadcast address":        {reserved: "10.1.0.255", want: blocked + db},
		"a node's IP": {reserved: "10.1.0.31", want: blocked + db, change: func(s lanSite) {
			s.PutYAML("apiVersion: ipam.allod.io/v1alpha1, kind: IPReservation, metadata: {name: " + pool.ClusterReservation + "}, spec: {reservedCIDRs: [10.1.0.30/31]}")
		}},
		"a typo":                      {reserved: "10.9.0.40", want: outside + db},
		"the network has moved":       {reserved: "10.1.0.100", change: toOtherPool, want: outside + db},
		"the network's pool is gone":  {reserved: "10.1.0.31", change: func(s lanSite) { s.PutBridge("lan", `"ipam":{"type":"allod","ipv4Pools":["gone"]}`) }},
		"the network is not Allod's":  {reserved: "10.1.0.31", change: func(s lanSite) { s.PutBridge("lan", `"ipam":{}`) }},
		"a selected holder":           {reserved: "10.1.0.100", selector: "!team"},
		"an excluded holder":          {reserved: "10.1.0.100", selector: "team=a", want: blocked + db},
		"excluded, with another IP":   {reserved: "10.1.0.31", selector: "team=a", want: blocked + db},
		"its instance runs":           {reserved: "10.1.0.31", change: instanceIs("phase: Running, nodeName: n0"), want: restart + db},
		"the guest has left this pod": {reserved: "10.1.0.31", change: instanceIs("phase: Running, nodeName: n1")},
		"the guest has stopped":       {reserved: "10.1.0.31", change: instanceIs("phase: Succeeded, nodeName: n0")},
		"the pod is ending": {reserved: "10.1.0.31", change: func(s lanSite) {
			s.changeLauncher(func(p *corev1.Pod) { p.DeletionTimestamp = new(metav1.Now()) })
		}},
		"ipAddrs overrides it": {reserved: "10.1.0.31", change: func(s lanSite) {
			s.changeLauncher(func(p *corev1.Pod) { p.Annotations[annotation.AddrsKey] = "10.1.0.100, fd00:1::64" })
		}},
		"another pod has the IP":  {reserved: "10.1.0.31", change: func(s lanSite) { s.putPod("pods", "", "10.1.0.31") }, want: blocked + db},
		"a copy has the IP":       {reserved: "10.1.0.31", change: func(s lanSite) { s.putPod("lan", guestMAC, "10.1.0.31") }, want: blocked + db},
		"a deleted VM has the IP": {reserved: "10.1.0.31", change: keptForTwin, want: restart + db},
		"a stopped VM has the IP": {reserved: "10.1.0.31", want: blocked + db, change: func(s lanSite) {
			keptForTwin(s)
			s.PutYAML("apiVersion: kubevirt.io/v1, kind: VirtualMachine, metadata: {namespace: shop, name: twin, uid: twin}")
		}},
		"a pod differs too": {
			reserved: "10.1.0.31", change: func(s lanSite) { s.putPod("lan", "02-00-00-00-00-0A", "10.1.0.40") }, want: restart + "[shop/app], " + restart + db,
		},
		"its MAC address on another network of the pool": {reserved: "10.1.0.31", change: func(s lanSite) { s.putPod("vlan", guestMAC, "10.1.0.31") }},
		"its MAC address on the network of the reservation": {
			reserved: "10.1.0.31", change: func(s lanSite) { toOtherPool(s); s.putPod("vlan", guestMAC, "10.1.0.40") }, want: restart + "[shop/app]",
		},
		"a stopped VM has the IP on another network": {reserved: "10.1.0.31", change: func(s lanSite) {
			toOtherPool(s)
			keptForTwin(s)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newLANSite(t)
			s.reserve(tt.reserved, tt.selector)
			if tt.change != nil {
				tt.change(s)
			}
			if r := readReport(t, s.Server); summarizeFindings(r, "Reservation") != tt.want {
				t.Errorf("want %q, got %+v", tt.want, r.Findings)
			}
		})
	}
}

func TestReservationOnThePodNetwork(t *testing.T) {
	s, nodes := clustertest.NewHealthyCluster(t, 1)
	s.PutNodes(nodes)
	s.PutVM()
	s.PutInstance(`bridge: {}, macAddress: "`+guestMAC+`"`, "nodeName: n0")
	lanSite{Server: s}.reserve("10.64.99.5", "")
	if r := readReport(t, s); summarizeFindings(r, "Reservation") != "warning ReservationNotApplied[shop/virt-launcher-db-a]" {
		t.Errorf("got %+v", r.Findings)
	}
}

func TestWarningNamesTheVMAndBothIPs(t *testing.T) {
	s := newLANSite(t)
	s.reserve("10.1.0.31", "")
	found := readReport(t, s.Server).filter(func(f Finding) bool { return f.Code == "ReservationNotApplied" })
	for _, want := range []string{"VM shop/db", "interface lan ", "10.1.0.100", "10.1.0.31", "explain vm shop/db"} {
		if len(found) != 1 || !strings.Contains(fmt.Sprint(found[0].Cause, found[0].Evidence, found[0].Command), want) {
			t.Errorf("want %q in %+v", want, found)
		}
	}
}

func TestUnreadableGuestIsUnknown(t *testing.T) {
	for _, resource := range []string{"namespaces", "virtualmachineinstances"} {
		s := newLANSite(t)
		s.reserve("10.1.0.31", "")
		s.Refuse(resource)
		r := readReport(t, s.Server)
		if summarizeFindings(r, "Reservation") != "" || !slices.ContainsFunc(r.AboutPart(Network), Finding.IsProblem) {
			t.Errorf("without %s: %+v", resource, r.Findings)
		}
	}
}

func TestNothingIsReadForGuestsWithoutReservations(t *testing.T) {
	s := newLANSite(t)
	s.changeLauncher(func(p *corev1.Pod) { p.Spec.DNSPolicy = corev1.DNSNone })
	s.Intercept = func(r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, "/namespaces/shop") {
			t.Error("status reads the namespace")
		}
		return true
	}
	readReport(t, s.Server)
}

func TestReservationWithoutTheAddressSpace(t *testing.T) {
	const outside = "warning ReservationOutsideNetwork[shop/virt-launcher-db]"
	for name, tt := range map[string]struct {
		fields, addr   string
		hasDefaultPool bool
		want           string
	}{
		"it lacks addressSpace":          {addr: "10.80.0.88", want: outside},
		"it has addressSpace":            {fields: "addressSpace: red,", addr: "10.80.0.100"},
		"it is another space's":          {fields: "addressSpace: blue,", addr: "10.80.0.88"},
		"it is the default space's":      {addr: "10.80.0.88", hasDefaultPool: true},
		"it is for other namespaces":     {fields: "namespaceSelector: team=a,", addr: "10.80.0.88"},
		"its IP is in no pool of theirs": {addr: "10.81.0.88"},
	} {
		t.Run(name, func(t *testing.T) {
			s, nodes := clustertest.NewHealthyCluster(t, 1)
			s.PutNodes(nodes)
			s.PutGuestInSpace("red", clustertest.Machine{Name: "db", MAC: guestMAC})
			s.PutGuestInSpace("blue", clustertest.Machine{Name: "twin", MAC: guestMAC, IsStopped: true})
			if tt.hasDefaultPool {
				s.PutYAML("apiVersion: ipam.allod.io/v1alpha1, kind: IPPool, metadata: {name: office}, spec: {cidr: 10.80.0.0/24, assignmentMode: Manual}")
			}
			s.PutYAML(fmt.Sprintf("apiVersion: ipam.allod.io/v1alpha1, kind: IPReservation, metadata: {name: vms}, spec: {%s hosts: [{mac: %q, addresses: [%s]}]}", tt.fields, guestMAC, tt.addr))
			if r := readReport(t, s); summarizeFindings(r, "Reservation") != tt.want {
				t.Errorf("want %q, got %+v", tt.want, r.Findings)
			}
		})
	}
}
