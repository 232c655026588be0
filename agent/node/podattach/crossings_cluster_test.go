// SPDX-License-Identifier: Apache-2.0

package podattach

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// This file plays Kubernetes, Multus and KubeVirt for crossings_test.go.

// The network under test is called "net", and has the pools "main" and "second". The network "other" has a pool of its own.
// It is a LAN if "net" is the pod network, and otherwise it is the pod network.
var (
	mainCIDR   = netip.MustParsePrefix("10.1.0.0/24")
	rangeCIDR  = netip.MustParsePrefix("10.1.0.128/28")
	secondCIDR = netip.MustParsePrefix("10.2.0.0/24")
	otherCIDR  = netip.MustParsePrefix("10.3.0.0/24")
)

// nic is an interface as its user knows it. Its name stays the same in all pods, while its link may change.
type nic struct {
	name, mac, link string
	named           []netip.Addr
}

func (n nic) is(other nic) bool { return n.name == other.name }

// plainEth0 is the interface on the network "other".
var plainEth0 = nic{name: "plain", link: "eth0"}

func (n nic) isPlainEth0() bool { return n.is(plainEth0) }

// crossingPod is a pod with one sandbox.
type crossingPod struct {
	kube.PodState
	nics []nic                   // those that Allod serves, in the order of their ADDs
	ips  map[string][]netip.Addr // by the name of the nic
}

func (p *crossingPod) attachmentOf(n nic) agentapi.Attachment {
	if n.isPlainEth0() {
		return agentapi.Attachment{Network: "other", ContainerID: p.UID, IfName: n.link}
	}
	return agentapi.Attachment{Network: "net", ContainerID: p.UID, IfName: n.link}
}

// records has the owners of all allocated IPs.
type records map[netip.Addr][2]block.Owner

func (r records) has(addr netip.Addr) bool {
	_, exists := r[addr]
	return exists
}

// crossingCluster has one owner, with at most two pods.
type crossingCluster struct {
	crossing
	t           *testing.T
	store       datastore.Store
	lib         *ipam.Client
	configs     map[string]string // by the name of the network
	namespace   kube.Meta
	pods        []*crossingPod
	vmi         vmipam.Instance
	guest       map[string][]netip.Addr // the IPs in the earlier pod that still runs, by the name of the nic
	reservation []pool.MACReservation
	isDisabled  bool
}

func newCrossingCluster(t *testing.T, c crossing) *crossingCluster {
	w := &crossingCluster{crossing: c, t: t, store: memstore.New(memstore.Options{}).Store()}
	w.store.Pools, w.store.Blocks = withCache(w.store.Pools), withCache(w.store.Blocks)
	w.store.Reservations, w.store.Config = withCache(w.store.Reservations), withCache(w.store.Config)
	w.lib = ipam.New(w.store, ipam.Options{})
	w.createPools()
	w.configureNetworks()
	if c.owner == vmWithoutPersistence {
		config := datastore.ConfigDefaults()
		config.KubeVirtVMAddressPersistence = false
		w.must(w.lib.SetConfig(t.Context(), config))
	}
	return w
}

func (w *crossingCluster) must(err error) {
	if err != nil {
		w.t.Helper()
		w.t.Fatalf("%s: %v", w.crossing, err)
	}
}

func (w *crossingCluster) createPools() {
	mode, otherMode := pool.Manual, pool.Automatic
	if w.network == podNetwork {
		mode, otherMode = otherMode, mode
	}
	specs := map[string]pool.Spec{"main": {CIDR: mainCIDR, AssignmentMode: mode}}
	if w.inRange != noRange {
		ranges := []pool.AddressRange{
			{Name: "auto", Addresses: []pool.Interval{pool.Interval(rangeCIDR.String())}},
			{Name: "fixed", Addresses: []pool.Interval{"10.1.0.16/28"}}, // has the reserved IPs
		}
		specs["main"] = pool.Spec{CIDR: mainCIDR, AssignmentMode: mode, Ranges: ranges}
	}
	if w.hasSecondPool() {
		specs["second"] = pool.Spec{CIDR: secondCIDR, AssignmentMode: mode}
	}
	switch w.network {
	case podNetwork, lanBesideAllod:
		specs["other"] = pool.Spec{CIDR: otherCIDR, AssignmentMode: otherMode}
	case dualStackLAN:
		specs["six"] = pool.Spec{CIDR: netip.MustParsePrefix("fd00::/120"), AssignmentMode: mode}
	default:
	}
	for name, spec := range specs {
		spec.Gateway.Addr = spec.CIDR.Addr().Next()
		_, err := w.store.Pools.Create(w.t.Context(), name, pool.Pool{Name: name, Spec: spec.WithDefaults()})
		w.must(err)
	}
}

func (w *crossingCluster) hasSecondPool() bool {
	return slices.ContainsFunc(w.source.reserved, secondCIDR.Contains)
}

func (w *crossingCluster) configureNetworks() {
	references := func(first ...string) []string {
		if w.hasSecondPool() {
			return append(first, "second")
		}
		return first
	}
	plugin, otherPlugin, conf, otherConf := "macvlan", "ptp", object{"type": "allod", "ipv4Pools": references("main")}, object{"type": "allod"}
	ofNamespace := references("main/auto")
	switch w.network {
	case podNetwork:
		plugin, otherPlugin, conf, otherConf = otherPlugin, plugin, otherConf, object{"type": "allod", "ipv4Pools": []string{"other"}}
		ofNamespace = references("other", "main/auto")
	case dualStackLAN:
		conf["ipv6Pools"], conf["families"] = []string{"six"}, []string{"IPv4", "IPv6"}
	default:
	}
	switch w.inRange {
	case rangeOfNetwork:
		conf["ipv4Pools"] = references("main/auto")
	case rangeOfNamespace:
		w.namespace.Annotations = map[string]string{annotation.IPv4PoolsKey: toJSON(ofNamespace)}
	default:
	}
	w.configs = map[string]string{
		"net":     toJSON(object{"cniVersion": "1.0.0", "type": plugin, "ipam": conf}),
		"other":   toJSON(object{"cniVersion": "1.0.0", "type": otherPlugin, "ipam": otherConf}),
		"foreign": `{"type": "sriov"}`,
	}
}

func (w *crossingCluster) reserve(mac string, addrs ...netip.Addr) {
	if len(addrs) == 0 {
		return
	}
	host := pool.MACReservation{MAC: mac, Addrs: addrs}
	w.reservation = append(w.reservation, host)
	_, err := w.store.Reservations.Create(w.t.Context(), fmt.Sprint("r", len(w.reservation)), pool.Reservation{Hosts: []pool.MACReservation{host}})
	w.must(err)
}

func (w *crossingCluster) disableSecondPool() {
	if !w.hasSecondPool() {
		return
	}
	e, err := w.store.Pools.Get(w.t.Context(), "second")
	w.must(err)
	e.Value.Spec.Disabled, w.isDisabled = true, true
	_, err = w.store.Pools.Update(w.t.Context(), e)
	w.must(err)
}

// createPod creates the owner's first or next pod, with these interfaces on the network under test.
func (w *crossingCluster) createPod(node string, nics []nic) *crossingPod {
	isFirst, uid := len(w.pods) == 0, "on-"+node
	p := &crossingPod{nics: slices.Clone(nics), ips: map[string][]netip.Addr{}}
	o := metav1.ObjectMeta{Namespace: "shop", Name: uid, UID: types.UID(uid), Labels: map[string]string{}, Annotations: map[string]string{}}

	var selected []object
	if isFirst && w.kept.isReordered {
		selected = append(selected, object{"name": "foreign"})
	}
	for i, n := range nics {
		n.link = w.nameLink(n, len(selected)+1, isFirst)
		p.nics[i] = n
		s := object{"name": "net", "interface": n.link, "mac": n.mac}
		if w.owner.hasClaims() {
			s["ipam-claim-reference"] = n.name
		}
		switch {
		case n.named == nil:
		case len(nics) > 1: // an annotation would not say which interface it means
			s["ips"] = n.named
		default:
			o.Annotations[annotation.AddrsKey] = toJSON(n.named)
		}
		selected = append(selected, s)
	}
	switch {
	case selected == nil:
	case w.network == podNetwork:
		o.Annotations["v1.multus-cni.io/default-network"] = toJSON(selected)
	default:
		o.Annotations[multus.NetworksKey] = toJSON(selected)
	}
	if w.network == lanBesideAllod {
		p.nics = slices.Insert(p.nics, 0, plainEth0)
	}

	switch {
	case w.owner == stickyPod:
		o.Name, o.Annotations[annotation.StickyKey] = "db-0", "Retain"
		o.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: "db", Controller: new(true)}}
	case w.owner.isVM():
		w.updateInstance(node, nics)
		o.Labels[vmipam.Group] = "virt-launcher"
		if w.guest != nil {
			o.Labels[vmipam.Group+"/migrationJobUID"] = "m1"
		}
		o.OwnerReferences = []metav1.OwnerReference{
			{APIVersion: "kubevirt.io/v1", Kind: "VirtualMachineInstance", Name: "db", UID: types.UID(w.vmi.UID), Controller: new(true)},
		}
	}
	p.PodState = kube.PodStateOf(&corev1.Pod{ObjectMeta: o, Spec: corev1.PodSpec{NodeName: node}})
	w.pods = append(w.pods, p)
	return p
}

// nameLink names the link of an interface, as Multus or KubeVirt does.
func (w *crossingCluster) nameLink(n nic, position int, isOfFirstPod bool) string {
	hasOldKubeVirt := isOfFirstPod && (w.migration == renamingMigration || (w.migration == noMigration && w.kept.isReordered))
	switch {
	case w.network == podNetwork:
		return "eth0"
	case w.owner.isVM() && !hasOldKubeVirt:
		return fmt.Sprintf("pod%x", sha256.Sum256([]byte(n.name)))[:14]
	case w.owner.isVM():
	case n.is(removed), len(w.kept.earlier) > 1 && w.kept.hasSpare():
		return n.name // the pod chooses it; by its position alone, the new interface would be the removed one
	}
	return fmt.Sprint("net", position)
}

// updateInstance starts an instance on the node, or edits the running one, so that it has these interfaces.
func (w *crossingCluster) updateInstance(node string, nics []nic) {
	uid, activePods, all := "run-on-"+node, object{"on-" + node: node}, nics
	var networks, interfaces, inStatus []object
	if w.guest != nil {
		source := w.pods[0]
		uid, node, activePods[source.UID] = w.vmi.UID, source.Node, source.Node
		inStatus = []object{{"name": "default"}}
		all = slices.DeleteFunc(slices.Clone(source.nics), func(n nic) bool { return n.isPlainEth0() || w.guest[n.name] == nil })
		for _, n := range all {
			inStatus = append(inStatus, object{"name": n.name})
		}
		all = append(slices.DeleteFunc(all, func(n nic) bool { return slices.ContainsFunc(nics, n.is) }), nics...)
	}
	if w.network != podNetwork {
		networks, interfaces = []object{{"name": "default", "pod": object{}}}, []object{{"name": "default", "masquerade": object{}}}
	}
	if w.kept.isReordered && len(w.pods) == 0 {
		networks, interfaces = append(networks, object{"name": "foreign", "multus": object{}}), append(interfaces, object{"name": "foreign"})
	}
	for _, n := range all {
		i := object{"name": n.name, "macAddress": n.mac, "bridge": object{}}
		if !slices.ContainsFunc(nics, n.is) {
			i["state"] = "absent"
		}
		networks, interfaces = append(networks, object{"name": n.name, "multus": object{"default": w.network == podNetwork}}), append(interfaces, i)
	}
	var err error
	w.vmi, err = vmipam.ParseInstance([]byte(toJSON(object{
		"metadata": object{
			"namespace": "shop", "name": "db", "uid": uid,
			"ownerReferences": []vmipam.Reference{{APIVersion: "kubevirt.io/v1", Kind: "VirtualMachine", Name: "db", UID: "vm", Controller: true}},
		},
		"spec":   object{"networks": networks, "domain": object{"devices": object{"interfaces": interfaces}}},
		"status": object{"nodeName": node, "activePods": activePods, "interfaces": inStatus},
	})))
	w.must(err)
}

// start serves the ADDs of the earlier pod.
func (w *crossingCluster) start(p *crossingPod) {
	for _, n := range p.nics {
		var err error
		p.ips[n.name], _, err = w.add(p, n)
		w.must(err)
	}
	w.guest = maps.Clone(p.ips)
}

// startObserved sends each ADD of a pod twice, and returns the outcomes. Like Multus, it stops at the first failure.
func (w *crossingCluster) startObserved(p *crossingPod) (outcomes []outcome) {
	now := w.readRecords()
	for _, n := range p.nics {
		o := w.observe(p, n)
		o.before = now
		o.got, o.probed, o.err = w.add(p, n)
		o.after = w.readRecords()
		o.again, _, o.errAgain = w.add(p, n)
		o.afterAgain = w.readRecords()
		outcomes, now = append(outcomes, o), o.afterAgain
		if o.err != nil {
			break
		}
		p.ips[n.name] = o.got
	}
	return outcomes
}

// startWithOtherIPAM lets another IPAM plugin serve the last interface. That gets what it would ask Allod for.
func (w *crossingCluster) startWithOtherIPAM(p *crossingPod) {
	n := p.nics[len(p.nics)-1]
	p.nics = p.nics[:len(p.nics)-1]
	w.start(p)
	addrs := slices.Concat(w.observe(p, n).asked(), parseAddrs("10.1.0.142"))[:1]
	p.nics, p.ips[n.name], w.guest[n.name] = append(p.nics, n), addrs, addrs
}

func (w *crossingCluster) stop(p *crossingPod) {
	for _, n := range p.nics {
		w.unplug(p, n)
	}
	w.guest = nil
}

func (w *crossingCluster) unplug(p *crossingPod, n nic) {
	n = p.nics[slices.IndexFunc(p.nics, n.is)]
	_, err := w.lib.Detach(w.t.Context(), ipam.DetachRequest{Attachment: block.Attachment(p.attachmentOf(n)), Node: p.Node})
	w.must(err)
	delete(w.guest, n.name)
}

// observe returns what is known before the ADD of an interface.
func (w *crossingCluster) observe(p *crossingPod, n nic) outcome {
	o := outcome{crossing: w.crossing, nic: n, reservedFor: map[netip.Addr]string{}, isDisabled: w.isDisabled, inGuest: w.guest[n.name]}
	for _, host := range w.reservation {
		for _, addr := range host.Addrs {
			o.reservedFor[addr] = host.MAC
		}
		if host.MAC == n.mac {
			o.reserved = host.Addrs
		}
	}
	if first := w.pods[0]; p != first {
		o.had = first.ips[n.name]
		if !n.isPlainEth0() {
			o.spare = first.ips[removed.name]
		}
	}
	for _, ips := range []map[string][]netip.Addr{p.ips, w.guest} {
		for name, addrs := range ips {
			if name != n.name {
				o.inUse = append(o.inUse, addrs...)
			}
		}
	}
	return o
}

// add serves an ADD as a node without a ledger would. It returns the IPs, and those that the plugin is to probe.
func (w *crossingCluster) add(p *crossingPod, n nic) (got, probed []netip.Addr, _ error) {
	ctx, log, attachment := w.t.Context(), slog.New(slog.DiscardHandler), p.attachmentOf(n)
	r := w.parseDefinition(attachment.Network).Request
	r.Attachment, r.Pod = attachment, agentapi.Pod{Namespace: p.Namespace, Name: p.Name, UID: p.UID}
	if n.named != nil && p.Annotations[annotation.AddrsKey] == "" {
		r.Addrs, r.Num4, r.Num6 = n.named, 1, 0
	}
	if w.network == lanWithProbe {
		r.Probe = &agentapi.ProbeReport{}
	}
	a := Attacher{
		Pods: podrequest.Reader{Node: p.Node, Objects: w, Live: w, Sandboxes: w.lib, ListPools: podrequest.NewPoolLister(w.store.Pools.List), Reservations: w.store.Reservations, Log: log},
		IPAM: w.lib, VMs: vmipam.New(w.lib, w.store, log), Claims: storedClaim{network: "net"}, Log: log,
	}

	if w.readsReports {
		a.Pods.ListLaunchers = w.listLaunchers
	}

	request, err := a.Pods.Read(ctx, r)
	if err != nil {
		return nil, nil, err
	}
	space := serve.Space{Self: pool.Node{Name: p.Node}, IPAM: w.lib, ReadLabels: a.Pods.NodeLabels}
	outcome, err := space.Allocate(ctx, Pod{a, request}, serve.Terms{})
	reply := outcome.Reply
	for _, address := range reply.Addresses {
		got = append(got, address.Addr)
	}
	if reply.Probe != nil {
		probed = append(reply.Probe.New, reply.Probe.Kept...)
	}
	return got, probed, err
}

// listLaunchers returns the pods with the IPs that Multus and the kubelet report.
func (w *crossingCluster) listLaunchers(context.Context, string, string) (launchers []kube.PodState, _ error) {
	for _, p := range w.pods {
		l := p.PodState
		for _, n := range p.nics {
			for _, addr := range p.ips[n.name] {
				if n.link == plainEth0.link {
					l.IPs = append(l.IPs, addr)
				} else {
					l.Secondary = append(l.Secondary, kube.ReportedAddress{Addr: addr, Interface: n.link, Definition: "net"})
				}
			}
		}
		launchers = append(launchers, l)
	}
	return launchers, nil
}

func (w *crossingCluster) readRecords() records {
	blocks, err := w.store.Blocks.List(w.t.Context(), datastore.Query{})
	w.must(err)
	all := records{}
	for _, e := range blocks {
		for addr, s := range e.Value.All() {
			if s.State == block.Allocated {
				all[addr] = [2]block.Owner{s.Active, s.Alternate}
			}
		}
	}
	return all
}

// cachedTable repeats the answer to a list until the next write. Decoding would take most of the test's time.
type cachedTable[K comparable, V any] struct {
	datastore.Table[K, V]
	lists map[string][]datastore.Entry[K, V] // by query
}

func withCache[K comparable, V any](table datastore.Table[K, V]) cachedTable[K, V] {
	return cachedTable[K, V]{table, map[string][]datastore.Entry[K, V]{}}
}

func (c cachedTable[K, V]) List(ctx context.Context, q datastore.Query) (_ []datastore.Entry[K, V], err error) {
	key := toJSON(q)
	if _, exists := c.lists[key]; !exists {
		if c.lists[key], err = c.Table.List(ctx, q); err != nil {
			clear(c.lists)
		}
	}
	return slices.Clone(c.lists[key]), err
}

func (c cachedTable[K, V]) Create(ctx context.Context, key K, value V) (datastore.Entry[K, V], error) {
	clear(c.lists)
	return c.Table.Create(ctx, key, value)
}

func (c cachedTable[K, V]) Update(ctx context.Context, e datastore.Entry[K, V]) (datastore.Entry[K, V], error) {
	clear(c.lists)
	return c.Table.Update(ctx, e)
}

func (c cachedTable[K, V]) Delete(ctx context.Context, e datastore.Entry[K, V]) error {
	clear(c.lists)
	return c.Table.Delete(ctx, e)
}

// parsedDefinitions saves time. Its key is the name of a network and its configuration.
var parsedDefinitions = map[string]podnetwork.Network{}

func (w *crossingCluster) parseDefinition(name string) podnetwork.Network {
	config := w.configs[name]
	n, exists := parsedDefinitions[name+config]
	if !exists {
		n = podnetwork.ParseDefinition(config, name)
		w.must(n.Refusal)
		parsedDefinitions[name+config] = n
	}
	return n
}

func (w *crossingCluster) NetworkConfig(_ context.Context, n multus.Network) (string, error) {
	return w.configs[n.Name], nil
}

func (w *crossingCluster) Pod(ctx context.Context, namespace, name, _ string) (kube.Meta, error) {
	p, err := w.ReadPod(ctx, namespace, name)
	return p.Meta, err
}

func (w *crossingCluster) ReadPod(_ context.Context, _, name string) (newest kube.PodState, _ error) {
	for _, p := range w.pods {
		if p.Name == name {
			newest = p.PodState
		}
	}
	return newest, nil
}

func (w *crossingCluster) Namespace(context.Context, string) (kube.Meta, error) {
	return w.namespace, nil
}

func (*crossingCluster) Node(context.Context, string) (kube.Meta, error) {
	return kube.Meta{Labels: map[string]string{}}, nil
}

func (*crossingCluster) Outside(context.Context, string, string, string) (string, error) {
	return "", nil
}

func (*crossingCluster) HolderState(context.Context, block.Owner) (vmipam.HolderState, error) {
	return vmipam.Alive, nil
}

func (*crossingCluster) ReadVMOf(context.Context, netip.Addr, block.Slot) (owner.Presence, error) {
	return owner.Present, nil
}

func (w *crossingCluster) Instance(context.Context, string, string) (vmipam.Instance, error) {
	return w.vmi, nil
}

func (w *crossingCluster) InstanceWithTaps(context.Context, string, string) (vmipam.Instance, error) {
	return w.vmi, nil
}

type object = map[string]any

func toJSON(value any) string {
	text, _ := json.Marshal(value) // maps, lists and strings always encode
	return string(text)
}
