// SPDX-License-Identifier: Apache-2.0

//go:build integration

package scale

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/virt"
	"github.com/allod/allod/vmipam"
)

const (
	siteNodes = 10
	guestLink = "pod094a367b026" // KubeVirt's name for the launcher's link of the interface "lan"
)

// The parts of each LAN, as offsets from its first address.
const (
	firstReserved  = 64
	firstAutomatic = 4096
	firstNamed     = 6144
)

// site is a cluster whose VMs and pods are on LANs. Each LAN has an IPv4 and an IPv6 pool, and the networks,
// MAC reservations and VMs are dealt out to the LANs in turn.
type site struct {
	*node
	size
	models   *models
	balancer *services
	spent    map[string]spent

	hosts        []pool.MACReservation
	blocks       map[netip.Prefix]block.Block
	automatic    map[lan]int    // the number of IPs that VMs have in the automatic range
	vmIPs        [][]netip.Addr // on the LAN, by VM
	lanPools     []apiserver.Object
	large, small []pool.Reservation
}

// lan identifies a LAN.
type lan int

func (l lan) pool(f pool.Family) string { return fmt.Sprintf("lan-%d-v%d", l, f) }

func (l lan) addr(f pool.Family, offset int) netip.Addr {
	if f == pool.V4 {
		return addTo("10.0.0.0", int(l)<<13+offset)
	}
	return netip.MustParseAddr(fmt.Sprintf("fd5e:e9:0:%x::%x", int(l), offset))
}

var families = []pool.Family{pool.V4, pool.V6}

func (s size) lanOf(network int) lan          { return lan(network % (s.pools / 2)) }
func (s size) namespaceOf(network int) string { return fmt.Sprint("team-", network%(s.networks/10)) }

func makeMAC(n int) string {
	return fmt.Sprintf("02:00:00:%02x:%02x:%02x", n>>16, n>>8&0xff, n&0xff)
}

func newSite(t *testing.T, at size) *site {
	c := newCluster(t)
	s := &site{size: at, spent: map[string]spent{}, blocks: map[netip.Prefix]block.Block{}, automatic: map[lan]int{}}
	_, err := virt.Install(t.Context(), c.server)
	c.must(err)
	whereabouts, err := apiserver.Program("WHEREABOUTS", "whereabouts")
	c.must(err)
	c.must(c.server.ApplyFile(t.Context(), filepath.Join(whereabouts, "../../crds"), filepath.Join(programs.Root, "test/kube/sticky/testdata/ipamclaims.yaml")))
	c.must(c.server.Apply(t.Context(), []byte(apiserver.NetworksCRD)))
	s.node, s.models = c.newNode(0, 1)

	// The Services have a pool of their own, with as many ranges as each other pool.
	c.create(v1alpha1.FromPool(pool.Pool{Name: "services", Spec: pool.Spec{
		CIDR: serviceRange, AllowedUses: []pool.Use{pool.UseLoadBalancer},
		Ranges: s.makeRanges("100.64.0.0/17", func(offset int) netip.Addr { return addTo("100.64.128.0", offset) }),
	}}))
	s.balancer = &services{cluster: c, collector: c.startCollector(), ips: map[netip.Addr]bool{}, blocks: map[netip.Prefix]bool{}}
	s.balancer.readModels()
	s.balancer.collector.stop()
	s.agent.stop()

	s.lanPools = s.makePools()
	s.makeReservations()
	objects := slices.Clone(s.lanPools)
	for _, r := range slices.Concat(s.large, s.small) {
		objects = append(objects, reserveForMACs(r))
	}
	objects = slices.AppendSeq(objects, generate(1, siteNodes+1, s.models.makeWholeNode))
	objects = slices.AppendSeq(objects, generate(0, s.networks, s.makeNetwork))
	objects = slices.AppendSeq(objects, generate(0, s.vms, s.makeVM))
	for len(s.balancer.ips) < s.services {
		objects = append(objects, s.balancer.makeBlockOfServices(s.services)...)
	}
	for cidr, b := range s.blocks {
		objects = append(objects, stamp(v1alpha1.FromBlock(b.Relabel(b.Pool, nil)), &s.models.block), s.models.makeAffinity(b.Affinity, cidr, b.Pool))
	}
	arrivals, needed := s.listArrivals()
	for _, a := range arrivals {
		objects = append(objects, a.pod)
	}
	objects = append(objects, needed...)
	c.fill(count(len(objects))+" objects", slices.Values(objects))
	s.answerProbes(s.models)
	return s
}

// makeRanges returns the ranges of one pool. The automatic one is the last, so that a search passes all others.
func (s size) makeRanges(automatic pool.Interval, addr func(offset int) netip.Addr) (ranges []pool.AddressRange) {
	for i := range s.ranges/s.pools - 1 {
		interval := fmt.Sprintf("%s-%s", addr(firstNamed+20*i), addr(firstNamed+20*i+15))
		ranges = append(ranges, pool.AddressRange{Name: fmt.Sprint("r", i), Addresses: []pool.Interval{pool.Interval(interval)}})
	}
	return append(ranges, pool.AddressRange{Addresses: []pool.Interval{automatic}})
}

// makeSpec returns the spec of one of the LAN's pools.
func (s size) makeSpec(l lan, f pool.Family) pool.Spec {
	bits := map[pool.Family]int{pool.V4: 19, pool.V6: 64}[f]
	automatic := fmt.Sprintf("%s-%s", l.addr(f, firstAutomatic), l.addr(f, firstNamed-1))
	return pool.Spec{
		CIDR: netip.PrefixFrom(l.addr(f, 0), bits), Gateway: pool.Gateway{Addr: l.addr(f, 1)}, AssignmentMode: pool.Manual,
		Ranges: s.makeRanges(pool.Interval(automatic), func(offset int) netip.Addr { return l.addr(f, offset) }),
	}.WithDefaults()
}

func (s *site) makePools() (objects []apiserver.Object) {
	for l := range lan(s.pools / 2) {
		for _, f := range families {
			p := pool.Pool{Name: l.pool(f), Generation: 1, Created: began, Spec: s.makeSpec(l, f), IsSpecRecorded: true}
			p.UID, p.Features = string(makeUID(p.Name)), p.Spec.Features()
			o := v1alpha1.FromPool(pool.DecideStatus([]pool.Pool{p}, nil)[0])
			o.Status.Conditions[0].LastTransitionTime = metav1.NewTime(began)
			objects = append(objects, o)
		}
	}
	return objects
}

// makeReservations puts half of the MAC reservations into large IPReservations, and half into small ones.
// No two reserved IPs are neighbours, and every third MAC address has an IPv6 address too.
func (s *site) makeReservations() {
	reserved := map[lan]int{}
	for i := range s.reservations {
		l := s.lanOf(i % s.networks)
		offset := firstReserved + 2*reserved[l]
		reserved[l]++
		host := pool.MACReservation{Name: fmt.Sprint("machine-", i), MAC: makeMAC(i), Addrs: []netip.Addr{l.addr(pool.V4, offset)}}
		if i%3 == 0 {
			host.Addrs = append(host.Addrs, l.addr(pool.V6, offset))
		}
		s.hosts = append(s.hosts, host)
	}
	group := func(prefix string, all []pool.MACReservation, each int) (groups []pool.Reservation) {
		for hosts := range slices.Chunk(all, each) {
			groups = append(groups, pool.Reservation{Name: fmt.Sprint(prefix, len(groups)), Hosts: hosts})
		}
		return groups
	}
	half := s.reservations / 2
	s.large, s.small = group("large-", s.hosts[:half], 2000), group("small-", s.hosts[half:], 10)
}

func reserveForMACs(r pool.Reservation) apiserver.Object {
	o := v1alpha1.FromReservation(r)
	o.ObjectMeta = makeMeta("", r.Name)
	return o
}

// makeCustom returns an object of another project. fields are those beside the metadata, as JSON.
func (s *site) makeCustom(apiVersion, kind, namespace, name, fields string) *unstructured.Unstructured {
	o := &unstructured.Unstructured{}
	s.must(o.UnmarshalJSON(fmt.Appendf(nil, `{"apiVersion": %q, "kind": %q, %s}`, apiVersion, kind, fields)))
	o.SetNamespace(namespace)
	o.SetName(name)
	o.SetUID(makeUID(kind + "/" + name))
	o.SetCreationTimestamp(metav1.NewTime(began))
	return o
}

// makeConfig returns the CNI configuration of a network. The further fields end with a comma.
func (s size) makeConfig(network int, ofPlugin, ofIPAM string) string {
	l := s.lanOf(network)
	return fmt.Sprintf(`{"cniVersion": "1.1.0", "name": "net-%d", "type": "bridge", "bridge": "br%d", %s "ipam": {%s "type": "allod", "ipv4Pools": [%q], "ipv6Pools": [%q]}}`,
		network, l, ofPlugin, ofIPAM, l.pool(pool.V4), l.pool(pool.V6))
}

// makeNetwork returns a NetworkAttachmentDefinition. For ten networks, there is a namespace, and a further network of whereabouts.
func (s *site) makeNetwork(n int) []apiserver.Object {
	define := func(name, config string) apiserver.Object {
		return s.makeCustom("k8s.cni.cncf.io/v1", "NetworkAttachmentDefinition", s.namespaceOf(n), name, fmt.Sprintf(`"spec": {"config": %q}`, config))
	}
	objects := []apiserver.Object{define(fmt.Sprint("net-", n), s.makeConfig(n, "", ""))}
	if n >= s.networks/10 {
		return objects
	}
	team := &corev1.Namespace{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Namespace"}, ObjectMeta: makeMeta("", s.namespaceOf(n))}
	team.Labels, team.Status.Phase = map[string]string{corev1.LabelMetadataName: team.Name}, corev1.NamespaceActive
	old := fmt.Sprintf(`{"cniVersion": "1.0.0", "name": "old-%d", "type": "macvlan", "ipam": {"type": "whereabouts", "range": "192.168.%[1]d.0/24"}}`, n)
	return append(objects, team, define(fmt.Sprint("old-", n), old))
}

// guest is a VM with the pod network and one LAN.
type guest struct {
	name, mac string
	network   int
	hasClaim  bool
	node      nodeNumber
}

// makeGuest returns the VirtualMachine, and the instance and the pending launcher that it has while it runs.
func (s *site) makeGuest(g guest) (vm, instance *unstructured.Unstructured, launcher *corev1.Pod) {
	team, network := s.namespaceOf(g.network), fmt.Sprint("net-", g.network)
	spec := fmt.Sprintf(`"spec": {"networks": [{"name": "default", "pod": {}}, {"name": "lan", "multus": {"networkName": %q}}],
		"domain": {"devices": {"interfaces": [{"name": "default", "masquerade": {}}, {"name": "lan", "bridge": {}, "macAddress": %q}]}}}`, network, g.mac)
	controlledBy := func(o *unstructured.Unstructured) []metav1.OwnerReference {
		return []metav1.OwnerReference{*metav1.NewControllerRef(o, o.GroupVersionKind())}
	}
	launcher = g.node.makePod(0)
	launcher.ObjectMeta = makeMeta(team, "virt-launcher-"+g.name)
	vm = s.makeCustom("kubevirt.io/v1", "VirtualMachine", team, g.name, `"spec": {"runStrategy": "Manual", "template": {`+spec+`}}`)
	instance = s.makeCustom("kubevirt.io/v1", "VirtualMachineInstance", team, g.name,
		fmt.Sprintf(`%s, "status": {"phase": "Running", "nodeName": %q, "activePods": {%q: %[2]q}}`, spec, g.node.name(), launcher.UID))
	instance.SetOwnerReferences(controlledBy(vm))
	launcher.OwnerReferences = controlledBy(instance)
	launcher.Labels = map[string]string{"kubevirt.io": "virt-launcher", "kubevirt.io/created-by": string(instance.GetUID())}
	claim := ""
	if g.hasClaim {
		claim = fmt.Sprintf(`, "ipam-claim-reference": %q`, g.name)
	}
	launcher.Annotations = map[string]string{multus.NetworksKey: fmt.Sprintf(`[{"name": %q, "interface": %q, "mac": %q%s}]`, network, guestLink, g.mac, claim)}
	return vm, instance, launcher
}

func isStopped(vm int) bool { return vm%5 == 4 }

// makeVM returns a VM with its records. Every second VM has a MAC reservation, and every third an IPAMClaim.
func (s *site) makeVM(i int) []apiserver.Object {
	g := guest{name: fmt.Sprint("vm-", i), mac: makeMAC(1<<20 + i), network: i % s.networks, hasClaim: i%3 == 0, node: nodeNumber(1 + i/7%siteNodes)}
	l := s.lanOf(g.network)
	ips := []netip.Addr{l.addr(pool.V4, firstAutomatic+s.automatic[l]), l.addr(pool.V6, firstAutomatic+s.automatic[l])}
	s.automatic[l]++
	if i%2 == 0 && i < len(s.hosts) {
		g.mac = s.hosts[i].MAC
		copy(ips, s.hosts[i].Addrs)
	}
	s.vmIPs = append(s.vmIPs, ips)
	vm, instance, launcher := s.makeGuest(g)
	owner := block.Owner{
		Namespace: launcher.Namespace, VM: g.name, VMUID: string(vm.GetUID()), VMIUID: string(instance.GetUID()),
		Pod: launcher.Name, PodUID: string(launcher.UID), ContainerID: string(launcher.UID), Node: g.node.name(),
	}
	if isStopped(i) {
		owner = owner.WithoutPod()
	}
	onPodNetwork, onLAN := owner, owner
	onPodNetwork.Network, onPodNetwork.IfName = networkName, "eth0"
	onLAN.Network, onLAN.IfName = fmt.Sprint("net-", g.network), guestLink
	if g.hasClaim {
		onLAN.Keeper = block.NewKeeper(block.ClaimKind, g.name)
	}
	onNode := i/(7*siteNodes)*7 + i%7
	podIP := addTo(s.models.chooseBlock(1000*g.node+nodeNumber(onNode/blockSize)).Addr().String(), onNode%blockSize)
	objects := []apiserver.Object{
		vm, s.recordVM(onPodNetwork, g.node, func(pool.Family) string { return podPool }, podIP), s.recordVM(onLAN, g.node, l.pool, ips...),
	}
	if g.hasClaim {
		ownerPod := fmt.Sprintf(`, "ownerPod": {"name": %q}`, launcher.Name)
		if isStopped(i) {
			ownerPod = ""
		}
		objects = append(objects, s.makeCustom("k8s.cni.cncf.io/v1alpha1", "IPAMClaim", owner.Namespace, g.name,
			fmt.Sprintf(`"spec": {"network": %q, "interface": %q}, "status": {"ips": ["%s/19", "%s/64"]%s}`, onLAN.Network, guestLink, ips[0], ips[1], ownerPod)))
	}
	if isStopped(i) {
		return objects
	}
	launcher.Status = makeRunningStatus(podIP)
	launcher.Annotations[multus.StatusKey] = fmt.Sprintf(`[{"name": %q, "interface": "eth0", "ips": ["%s"], "default": true}, {"name": "%s/%s", "interface": %q, "ips": ["%s", "%s"], "mac": %q}]`,
		networkName, podIP, owner.Namespace, onLAN.Network, guestLink, ips[0], ips[1], g.mac)
	return append(objects, instance, launcher)
}

// recordVM allocates the IPs of one interface, and returns its handle. A new block belongs to the node.
func (s *site) recordVM(owner block.Owner, n nodeNumber, poolOf func(pool.Family) string, ips ...netip.Addr) apiserver.Object {
	handle := vmipam.Handles(owner)[0]
	for _, ip := range ips {
		cidr := netip.PrefixFrom(ip, ip.BitLen()-6).Masked()
		b, exists := s.blocks[cidr]
		if !exists {
			b = newBlock(cidr, block.Host(n.name())).Relabel(poolOf(pool.FamilyOf(ip)), nil)
		}
		b, _, err := b.Assign(ip, block.Request{Handle: handle, Type: block.VM, Owner: owner, Now: began})
		s.must(err)
		s.blocks[cidr] = b
	}
	return stamp(v1alpha1.FromHandle(handle, datastore.Handle{Addrs: ips}), &s.balancer.intent)
}

// formatManifest returns what an operator would write for Allod's objects, as a JSON array.
func (s *site) formatManifest(objects ...apiserver.Object) string {
	var items []string
	for _, o := range objects {
		var stored struct{ Spec json.RawMessage }
		s.must(json.Unmarshal(s.encode(o), &stored))
		items = append(items, fmt.Sprintf(`{"apiVersion": %q, "kind": %q, "metadata": {"name": %q}, "spec": %s}`,
			v1alpha1.APIVersion, o.GetObjectKind().GroupVersionKind().Kind, o.GetName(), stored.Spec))
	}
	return "[" + strings.Join(items, ",\n") + "]"
}
