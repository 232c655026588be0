// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file tells Allod's processes about the objects of Kubernetes, as agent/kube and internal/ownerlookup do.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/ipamclaim"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/rules/kept"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/vmipam"
)

func (o objects) presenceOfNode(name string) owner.Presence {
	is, exists := o.nodes[name]
	if !exists {
		return owner.Absent
	}
	n := &corev1.Node{Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionUnknown}}}}
	if is == owner.Present {
		n.Status.Conditions[0].Status = corev1.ConditionTrue
	}
	if is == owner.OutOfService {
		n.Spec.Taints = []corev1.Taint{{Key: corev1.TaintNodeOutOfService}}
	}
	switch state := kubeobjects.ReadNodeState(n); {
	case state.CanRunDeletedPods():
		return owner.Silent
	case state == kubeobjects.NodeOutOfService:
		return owner.OutOfService
	}
	return owner.Present
}

func (o objects) presenceOfPod(h owner.Holder) owner.Presence {
	p, exists := o.pods[h.Pod]
	reports := p.readReports()
	isThis := func(r kubeobjects.AnnotatedAddress) bool { return r.Addr == h.Addr }
	isInItsPlace := func(r kubeobjects.AnnotatedAddress) bool {
		return r.Addr.Is4() == h.Addr.Is4() && (r.Interface == h.IfName || r.Interface == "" || h.IfName == "")
	}
	switch {
	case !exists, p.uid != cmp.Or(h.PodUID, p.uid), p.state().Terminal:
		return owner.Absent
	case p.isDeleting:
		return owner.Terminating
	case p.state().LacksNetwork && block.MayBeOfAnyNetwork(h.Owner):
		return owner.Present
	case !slices.ContainsFunc(reports, isThis) && slices.ContainsFunc(reports, isInItsPlace):
		return owner.Unreported
	}
	return owner.Present
}

func (o objects) keeping(h owner.Holder) owner.Keeping {
	k := owner.Keeping{Keeper: owner.Absent, Successor: owner.Present}
	if o.hasKeepers && (!h.Keeper.IsClaim() || h.Network == lanNetwork.name) {
		k.Keeper = owner.Present
	}
	p, exists := o.pods[h.Pod]
	isReported := slices.ContainsFunc(p.readReports(), func(r kubeobjects.AnnotatedAddress) bool { return r.Addr == h.Addr })
	switch {
	case !exists, p.state().Terminal, h.Keeper.IsClaim():
		k.Successor = owner.Absent
	case len(p.status) > 0 && !p.isDeleting && !isReported && kept.Run{LacksNetwork: kubeobjects.LacksNetwork(p.object())}.HasGivenUp(h.Owner):
		k.Successor = owner.Unplugged
	}
	return k
}

// object returns a Pod with the fields that the kubelet and Multus write.
func (p pod) object() *corev1.Pod {
	o := &corev1.Pod{Status: corev1.PodStatus{Phase: corev1.PodRunning}}
	if p.hasEnded {
		o.Status.Phase = corev1.PodSucceeded
	}
	if p.lacksSandbox {
		o.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReadyToStartContainers, Status: corev1.ConditionFalse}}
	} else if len(p.status) > 0 {
		o.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReadyToStartContainers, Status: corev1.ConditionTrue}}
	}
	for _, addr := range p.status {
		o.Status.PodIPs = append(o.Status.PodIPs, corev1.PodIP{IP: addr.String()})
	}
	var networks []string
	if len(p.status) > 0 && !p.wiring.lacksMultus { // Multus lists the default network too (CmdAdd in pkg/multus/multus.go)
		networks = append(networks, `{"name":"pods","interface":"eth0"}`)
	}
	for _, r := range p.annotated {
		var ips string
		if r.Addr.IsValid() {
			ips = fmt.Sprintf(`,"ips":[%q]`, r.Addr)
		}
		networks = append(networks, fmt.Sprintf(`{"name":"%s/%s","interface":%q%s}`, namespace, r.Definition, r.Interface, ips))
	}
	var asked []string
	for _, i := range p.listAsked() {
		asked = append(asked, i.network.definition+"@"+i.name)
	}
	o.Namespace, o.Annotations = namespace, map[string]string{multus.NetworksKey: strings.Join(asked, ",")}
	if len(networks) > 0 {
		o.Annotations[multus.StatusKey] = "[" + strings.Join(networks, ",") + "]"
	}
	return o
}

// readReports returns the addresses that Allod reads from the pod, with those of the status first.
func (p pod) readReports() (list []kubeobjects.AnnotatedAddress) {
	if p.parsed != nil {
		return p.parsed.reports
	}
	report := kubeobjects.ReadPodReport(p.object())
	for _, addr := range report.IPs {
		list = append(list, kubeobjects.AnnotatedAddress{Addr: addr, Interface: kubeobjects.FirstInterface})
	}
	return append(list, report.Annotated...)
}

// parsedPod has what Allod reads from a pod. Reading it for each question would take most of a run's time.
type parsedPod struct {
	state   kube.PodState
	reports []kubeobjects.AnnotatedAddress
}

func (p pod) state() kube.PodState {
	if p.parsed != nil {
		return p.parsed.state
	}
	t := templates[p.name]
	s := kube.PodStateOf(p.object())
	s.Namespace, s.Name, s.Deleting = namespace, p.name, p.isDeleting
	s.Meta = kube.Meta{UID: p.uid, Node: p.node, Annotations: t.annotations(), Launcher: p.launcher, Networks: s.Networks}
	if p.name == podWithMAC {
		s.Networks[0].MAC = macOf[p.name]
	}
	if t.isSticky {
		s.Controller = block.NewKeeper(block.StatefulSetKind, statefulSet)
	}
	return s
}

// readView returns the objects as the watch of p has them, and whether that watch works.
func (p *process) readView() (o objects, isCurrent bool) {
	p.w.locked(func() {
		if p.view != nil {
			o, isCurrent = *p.view, !p.isCutOff()
		}
	})
	return o, isCurrent
}

// readLive returns the present objects.
func (p *process) readLive(ctx context.Context) (objects, error) {
	read := make(chan objects, 1)
	p.countRequest(ctx, request{verb: "read", table: kubernetes})
	err := p.call(ctx, func() error {
		p.w.locked(func() { read <- p.w.objects })
		return nil
	})
	if err != nil {
		return objects{}, err
	}
	return <-read, nil
}

func (p *process) WaitSynced(ctx context.Context) error {
	p.w.await(ctx, func() bool { return p.view != nil })
	return context.Cause(ctx)
}

// collectorFacts are the facts of the collector and of the audit.
type collectorFacts struct {
	read func() (o objects, isCurrent bool)
}

func (f collectorFacts) Node(name string) owner.Presence {
	o, isCurrent := f.read()
	if _, exists := o.nodes[name]; !exists && (!isCurrent || name == "") {
		return owner.Unknown
	}
	return o.presenceOfNode(name)
}

func (f collectorFacts) Owners(of ...owner.Holder) []owner.Presence {
	o, isCurrent := f.read()
	return gc.Each(of, func(h owner.Holder) owner.Presence {
		isPod := ipam.RulesOf(h.Type).Owner == ipam.OwnerPod
		if is := o.presenceOfPod(h); isPod && (isCurrent || is == owner.Present || is == owner.Terminating) {
			return is
		}
		return owner.Unknown
	})
}

func (f collectorFacts) Keeping(h owner.Holder) owner.Keeping {
	if o, isCurrent := f.read(); isCurrent {
		return o.keeping(h)
	}
	return owner.Keeping{}
}

func (f collectorFacts) IsOnOtherInterface(h owner.Holder) bool {
	o, _ := f.read()
	reports := slices.DeleteFunc(slices.Clone(o.pods[h.Pod].readReports()), func(r kubeobjects.AnnotatedAddress) bool { return r.Addr != h.Addr })
	return len(reports) > 0 && !slices.ContainsFunc(reports, func(r kubeobjects.AnnotatedAddress) bool { return r.Interface == "" || r.Interface == h.IfName })
}

func (f collectorFacts) Reported(wanted func(netip.Addr) bool) (iter.Seq[owner.Holder], bool) {
	_, isCurrent := f.read()
	return func(yield func(owner.Holder) bool) {
		o, _ := f.read()
		for _, fromStatus := range []bool{true, false} {
			for _, p := range o.pods {
				for i, r := range p.readReports() {
					who := block.Owner{Namespace: namespace, Pod: p.name, PodUID: p.uid, Node: p.node, IfName: cmp.Or(r.Interface, kubeobjects.FirstInterface)}
					isDue := !p.state().Terminal && wanted(r.Addr) && (i < len(p.status)) == fromStatus
					if isDue && !yield(owner.Holder{Type: block.Workload, Addr: r.Addr, Owner: who}) {
						return
					}
				}
			}
		}
	}, isCurrent
}

func (f collectorFacts) Used() iter.Seq[ownerlookup.Pod] {
	o, _ := f.read()
	var pods []ownerlookup.Pod
	for _, p := range o.pods {
		report := kubeobjects.ReadPodReport(p.object())
		used := ownerlookup.Pod{Namespace: namespace, Name: p.name, UID: p.uid, Node: p.node, Addrs: report.IPs}
		for _, r := range report.Annotated {
			if !slices.Contains(used.Addrs, r.Addr) {
				used.Addrs = append(used.Addrs, r.Addr)
				used.Annotated++
			}
		}
		for _, r := range p.annotated { // as the second look of "check" finds
			if r.Definition == foreignNetwork.definition {
				used.Apart = map[string][]netip.Addr{blueNetwork.space: {r.Addr}}
			}
		}
		if !p.state().Terminal {
			pods = append(pods, used)
		}
	}
	return slices.Values(pods)
}

func (f collectorFacts) MayLackSandbox(_, name string) bool {
	o, _ := f.read()
	p, exists := o.pods[name]
	return !exists || p.isDeleting || p.state().LacksSandbox
}

func (collectorFacts) NodeUID(string) string                    { return "" }
func (collectorFacts) NodesOfPodsWithClaims() map[string]string { return nil }
func (collectorFacts) Fault() error                             { return nil }

// liveFacts are the live reads of the collector.
type liveFacts struct{ p *process }

// readAtOnce is readLive without a delay. The callers for a node or a keeper wait for each other on a mutex, and
// virtual time would stand still.
func (l liveFacts) readAtOnce() (o objects, err error) {
	l.p.w.locked(func() {
		if o = l.p.w.objects; l.p.isCutOff() || !l.p.isAlive() {
			err = memstore.ErrUnreachable
		}
	})
	return o, err
}

func (l liveFacts) Node(_ context.Context, name string) (owner.Presence, error) {
	o, err := l.readAtOnce()
	if err != nil {
		return owner.Unknown, err
	}
	return o.presenceOfNode(name), nil
}

func (l liveFacts) Owner(ctx context.Context, h owner.Holder) (owner.Presence, error) {
	o, err := l.p.readLive(ctx)
	if err != nil {
		return owner.Unknown, err
	}
	return o.presenceOfPod(h), nil
}

func (l liveFacts) Keeping(_ context.Context, h owner.Holder) (owner.Keeping, error) {
	o, err := l.readAtOnce()
	if err != nil {
		return owner.Keeping{}, err
	}
	return o.keeping(h), nil
}

// podCache are the facts and the live reads of an agent, or of direct mode, which has no view.
type podCache struct {
	*process
	node string
}

// find returns the view if it is current and has an object, and otherwise reads the objects.
func (f podCache) find(ctx context.Context, what string, has func(objects) bool) (objects, error) {
	if o, isCurrent := f.readView(); isCurrent && has(o) {
		return o, nil
	}
	o, err := f.readLive(ctx)
	if err == nil && !has(o) {
		err = fmt.Errorf("the API server has no %s", what)
	}
	return o, err
}

func (f podCache) Pod(ctx context.Context, _, name, uid string) (kube.Meta, error) {
	o, err := f.find(ctx, "pod "+name, func(o objects) bool { return o.pods[name].uid == uid })
	return o.pods[name].state().Meta, err
}

func (f podCache) Node(ctx context.Context, name string) (kube.Meta, error) {
	_, err := f.find(ctx, "node "+name, func(o objects) bool { return o.presenceOfNode(name) != owner.Absent })
	return kube.Meta{UID: name}, err
}

func (podCache) Namespace(context.Context, string) (kube.Meta, error) {
	return kube.Meta{Labels: map[string]string{"team": "own"}}, nil
}

func (f podCache) Pods() []kube.PodState {
	return f.SelectPods(func(kube.PodState) bool { return true })
}

func (f podCache) SelectPods(matches func(kube.PodState) bool) (pods []kube.PodState) {
	o, _ := f.readView()
	for _, p := range o.pods {
		if p.node == f.node && matches(p.state()) {
			pods = append(pods, p.state())
		}
	}
	return pods
}

func (f podCache) PodsOfSmallCluster(ctx context.Context, _ int) (pods []kube.PodState, isSmall bool, _ error) {
	o, err := f.readLive(ctx)
	if call, isOfAdd := ctx.Value(addCallKey{}).(*addCall); isOfAdd {
		f.w.locked(func() { f.w.notePodList(call) })
	}
	if f.w.options.has("large") {
		return nil, false, err
	}
	for _, p := range o.pods {
		pods = append(pods, p.state())
	}
	return pods, true, err
}

func (f podCache) ListLaunchers(ctx context.Context, _, vmiUID string) (launchers []kube.PodState, _ error) {
	o, err := f.readLive(ctx)
	for _, p := range o.pods {
		if state := p.state(); state.Launcher != nil && state.Launcher.VMIUID == vmiUID {
			launchers = append(launchers, state)
		}
	}
	return launchers, err
}

func (p *process) ReadPod(ctx context.Context, _, name string) (kube.PodState, error) {
	o, err := p.readLive(ctx)
	return o.pods[name].state(), err
}

func (p *process) ReadNode(ctx context.Context, name string) owner.Presence {
	o, err := p.readLive(ctx)
	if err != nil {
		return owner.Unknown
	}
	return o.presenceOfNode(name)
}

func (f podCache) HolderState(ctx context.Context, who block.Owner) (vmipam.HolderState, error) {
	o, err := f.readLive(ctx)
	if err != nil {
		return vmipam.Alive, err
	}
	return gc.HolderStateOf(o.presenceOfNode(who.Node), o.presenceOfPod(owner.Holder{Owner: who})), nil
}

func (podCache) Outside(context.Context, string, string, string) (string, error) { return "", nil }

func (f podCache) InstanceWithTaps(ctx context.Context, namespace, name string) (vmipam.Instance, error) {
	vmi, err := f.Instance(ctx, namespace, name)
	f.w.locked(func() { vmi.BridgedLinks = f.w.objects.vm.listLinks() })
	return vmi, err
}

func (f podCache) ReadGuest(ctx context.Context, namespace, name string) (vmipam.Instance, kept.Run, error) {
	vmi, err := f.InstanceWithTaps(ctx, namespace, name)
	return vmi, kept.Run{VMIUID: vmi.UID, GuestLinks: vmi.BridgedLinks}, err
}

func (f podCache) NetworkConfig(ctx context.Context, selected multus.Network) (config string, _ error) {
	_, err := f.readLive(ctx)
	n := secondaryNetworks[slices.IndexFunc(secondaryNetworks, func(n *network) bool { return n.definition == selected.Name })]
	f.w.locked(func() { config = f.w.formatConfig(n) })
	return config, err
}

func (podCache) WholeNode(context.Context, string) (*corev1.Node, error) {
	return nil, errors.New("only a migration from another plugin reads a whole Node")
}

// claims is the IPAMClaim as a process reads it. Its status is not modelled.
type claims struct{ p *process }

func (c claims) Get(ctx context.Context, _, name string) (ipamclaim.Claim, error) {
	o, err := c.p.readLive(ctx)
	if err == nil && !o.hasKeepers {
		err = fmt.Errorf("IPAMClaim %s does not exist", name)
	}
	claim := ipamclaim.Claim{Unstructured: &unstructured.Unstructured{Object: map[string]any{}}}
	return claim, errors.Join(err, unstructured.SetNestedField(claim.Object, lanNetwork.name, "spec", "network"))
}

func (claims) Report(context.Context, ipamclaim.Claim, ipamclaim.Report) error { return nil }
