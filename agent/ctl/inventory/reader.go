// SPDX-License-Identifier: Apache-2.0

package inventory

import (
	"cmp"
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
)

// maxNamespaces is the number of namespaces up to which each is read by itself, in place of the whole cluster.
const maxNamespaces = 5

// ownerName names a pod or a VM.
type ownerName struct {
	types.NamespacedName
	isVM bool
}

// findOwnerName returns false unless the IP is allocated to an interface of a pod or a VM.
func findOwnerName(slot block.Slot) (ownerName, bool) {
	o := slot.Active
	if slot.OfVM() {
		return ownerName{types.NamespacedName{Namespace: o.Namespace, Name: o.VM}, true}, true
	}
	isOfPod := slot.State == block.Allocated && owner.IsPod(slot.Type) && o.Namespace != "" && o.Claim == ""
	return ownerName{types.NamespacedName{Namespace: o.Namespace, Name: o.Pod}, false}, isOfPod
}

// reader builds an Inventory. It keeps one page of pods in memory, and the launchers.
type reader struct {
	Inventory
	c       *store.Cluster
	q       Question
	finders map[string]snapshot.Finder
	sources *sourceFinder

	records    map[ownerName][]record // that no pod or VM has taken yet
	namespaces []string               // in which the question may have an answer, by the records
	isWide     bool                   // the whole cluster is listed, if the account may do that
	needsVMs   bool                   // an IP of the question belongs to a VM
	fault      error                  // the first failed read
}

func newReader(c *store.Cluster, s snapshot.Snapshot, q Question) *reader {
	r := &reader{
		Inventory: Inventory{byRecord: map[record]*view.InterfaceRow{}, byMAC: map[string][]*view.InterfaceRow{}},
		c:         c, q: q, finders: snapshot.NewFinders(s), records: map[ownerName][]record{},
	}
	namespaces := sets.New[string]()
	if len(q.MACs) > 0 {
		namespaces.Insert(c.Namespace)
	}
	for _, space := range s.Spaces() {
		for _, b := range space.Blocks {
			for addr, slot := range b.All() {
				name, isOfInterface := findOwnerName(slot)
				if !isOfInterface {
					continue
				}
				a := Address{space.AddressSpace, addr}
				r.records[name] = append(r.records[name], record{a, b.CIDR})
				r.needsVMs = r.needsVMs || (name.isVM && q.Addresses.Has(a))
				if q.Addresses.Has(a) || len(q.MACs) > 0 {
					namespaces.Insert(name.Namespace)
				}
			}
		}
	}
	r.namespaces, r.isWide = sets.List(namespaces), len(q.MACs) > 0 || len(namespaces) > maxNamespaces
	r.sources = newSourceFinder(c, s, r.isWide)
	r.spaces, r.namespaceMetas = map[*view.InterfaceRow]string{}, r.sources.namespaces
	return r
}

// coverage says in which namespaces the objects of a kind are known.
type coverage struct {
	namespaces sets.Set[string] // metav1.NamespaceAll stands for all
	fault      error
}

func (c coverage) has(namespace string) bool {
	return c.namespaces.HasAny(metav1.NamespaceAll, namespace)
}

// listEverywhere calls list for the whole cluster, or for each namespace. A tenant may list only some namespaces.
func (r *reader) listEverywhere(list func(namespace string) error) coverage {
	c := coverage{namespaces: sets.New[string]()}
	if r.isWide {
		if c.fault = list(metav1.NamespaceAll); c.fault == nil {
			c.namespaces.Insert(metav1.NamespaceAll)
		}
		if !store.IsForbidden(c.fault) {
			return c
		}
	}
	for _, namespace := range r.namespaces {
		err := list(namespace)
		if err == nil {
			c.namespaces.Insert(namespace)
		}
		c.fault = cmp.Or(c.fault, err)
	}
	return c
}

func (r *reader) read(ctx context.Context) {
	launchers := map[types.NamespacedName][]kube.PodState{} // by VM
	ofPods := r.listEverywhere(func(namespace string) error {
		err := kubewatch.ForEach(ctx, r.c.API.Core.Pods(namespace).List, metav1.ListOptions{}, func(p *corev1.Pod) {
			pod := kube.PodStateOf(p)
			if pod.Launcher == nil {
				r.addPod(ctx, p, pod)
				return
			}
			vm := types.NamespacedName{Namespace: pod.Namespace, Name: pod.Launcher.VMI}
			launchers[vm] = append(launchers[vm], pod)
		})
		return kubewatch.Advised(err, "the verb list on pods")
	})

	vms := map[types.NamespacedName]store.VM{}
	var ofVMs coverage
	hasVMs := r.needsVMs || len(launchers) > 0
	if hasVMs || len(r.q.MACs) > 0 {
		ofVMs = r.listEverywhere(func(namespace string) error {
			some, err := r.c.ListVMs(ctx, namespace)
			maps.Copy(vms, some)
			if apierrors.IsNotFound(err) && !hasVMs { // the cluster has no KubeVirt
				return nil
			}
			return err
		})
	}
	for name, vm := range vms {
		r.addVM(ctx, name, vm, launchers[name], ofPods.has(name.Namespace))
	}

	for name, pods := range launchers { // Without persistence, an IP belongs to the launcher, whose VM may be unknown.
		for _, pod := range pods {
			r.add(view.InterfaceRow{Namespace: name.Namespace, Pod: pod.Name, State: owners.VMUnknown}, nil, r.takePlacesOfPod(pod), nil, nil)
		}
	}
	for name := range r.records {
		listed := ofPods
		if name.isVM {
			listed = ofVMs
		}
		r.addAbsent(name, listed.has(name.Namespace))
	}
	r.hasAll = ofPods.has(metav1.NamespaceAll) && ofVMs.has(metav1.NamespaceAll)
	r.fault = cmp.Or(ofPods.fault, ofVMs.fault, r.sources.fault)
}

// takePlaces returns those places of a name whose recorded owner matches, and forgets their records.
func (r *reader) takePlaces(name ownerName, matches func(block.Owner) bool) (places []snapshot.Place) {
	if len(r.records[name]) == 0 {
		return nil
	}
	r.records[name] = slices.DeleteFunc(r.records[name], func(of record) bool {
		for _, at := range r.finders[of.Space].Find(of.Addr) {
			if recordAt(at) == of && matches(at.Slot.Active) {
				places = append(places, at)
				return true
			}
		}
		return false
	})
	return places
}

// addAbsent adds the IPs of a name that no listed pod or VM has taken. isKnown says that such an owner would have been listed.
func (r *reader) addAbsent(name ownerName, isKnown bool) {
	if !slices.ContainsFunc(r.records[name], func(of record) bool { return r.q.Addresses.Has(of.Address) }) {
		return
	}
	for _, at := range r.takePlaces(name, func(block.Owner) bool { return true }) {
		i := &view.InterfaceRow{State: owners.VMDeleted}
		switch {
		case at.Slot.Retained():
			i.State, i.Addresses = owners.VMStopped, []view.InterfaceAddress{{Address: at.Addr, AddressSpace: at.AddressSpace, Source: choice.Kept}}
		case !isKnown:
			i.State = owners.VMUnknown
		}
		r.byRecord[recordAt(at)] = i
	}
}
