// SPDX-License-Identifier: Apache-2.0

package store

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/guest"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// OtherHolder says that the IP of a MAC reservation is allocated to an owner that does not have that MAC address, or
// that is in a namespace which the reservation excludes.
type OtherHolder struct {
	Reservation, AddressSpace, What string
	// IsUnsure says that the owner or its interface is absent. It may come back with the MAC address, or lose the IP.
	IsUnsure bool
	// IsExcluded says that the reservation is for other namespaces.
	IsExcluded bool
	Addr       netip.Addr
}

// HolderSearch compares MAC reservations with the owners of their IPs. No record has a MAC address, so it lists the pods or
// VMs in the namespaces of those owners, each once. It reads nothing if no reserved IP is allocated.
type HolderSearch struct {
	c          *Cluster
	finders    map[string]snapshot.Finder
	listed     map[ownerList]map[string]interfaces
	namespaces map[string]*pool.Namespace // nil if it cannot be read
	unread     map[string]error           // by namespace
}

// NewHolderSearch returns a search in the records s.
func (c *Cluster) NewHolderSearch(s snapshot.Snapshot) HolderSearch {
	return HolderSearch{c, snapshot.NewFinders(s), map[ownerList]map[string]interfaces{}, map[string]*pool.Namespace{}, map[string]error{}}
}

// FindOtherHolders returns the owners that do not fit the MAC reservations of their IPs.
func (h HolderSearch) FindOtherHolders(ctx context.Context, reservations ...pool.Reservation) (found []OtherHolder, unread error) {
	readNamespace := func(name string) *pool.Namespace {
		if _, isRead := h.namespaces[name]; !isRead {
			h.namespaces[name] = nil
			if meta, err := h.c.Reader.Namespace(ctx, name); err == nil {
				h.namespaces[name] = &pool.Namespace{Name: name, Labels: meta.Labels}
			} else if !kube.IsMissing(err) {
				h.unread[name] = err
			}
		}
		unread = cmp.Or(unread, h.unread[name])
		return h.namespaces[name]
	}
	for _, r := range reservations {
		for _, e := range pool.ListMACEntries(r) {
			for _, at := range h.finders[r.AddressSpace].Find(e.Addr) {
				if at.Slot.State != block.Allocated || at.Slot.IsForeign() { // check reports the other machines itself
					continue
				}
				list, name := locateOwner(at.Slot)
				if name != "" && h.listed[list] == nil {
					listed, err := h.c.listInterfaces(ctx, list)
					if err != nil {
						return found, err
					}
					h.listed[list] = listed
				}
				has, exclusion := h.listed[list][name], ""
				if has.exists && e.NamespaceSelector != "" {
					if ns := readNamespace(list.namespace); ns != nil && e.ExcludesNamespace(*ns) != "" {
						exclusion = permit.FindExclusion([]pool.Reservation{r}, e.Addr, *ns)
					}
				}
				if other, isOther := judgeHolder(e, at.Slot, has, exclusion); isOther {
					other.AddressSpace, other.Addr = r.AddressSpace, e.Addr
					found = append(found, other)
				}
			}
		}
	}
	return found, unread
}

// judgeHolder compares a MAC reservation with the owner of its IP. has is zero if that is absent, or no pod or VM.
// Any interface of the owner counts, because an IP moves to the right one of them at the next start.
func judgeHolder(e pool.MACEntry, slot block.Slot, has interfaces, exclusion string) (_ OtherHolder, isOther bool) {
	other := OtherHolder{Reservation: e.Reservation, What: fmt.Sprintf("%s is reserved for %s, but is allocated to %s", e.Addr, e, slot.DescribeOwner())}
	_, name := locateOwner(slot)
	isUnplugged := slot.OfVM() && !slices.Contains(has.links, cmp.Or(slot.Active.IfName, guest.FirstLink))
	switch {
	case name == "": // a Service, or a node's tunnel
	case exclusion != "":
		other.What, other.IsExcluded = other.What+", although "+exclusion, true
	case slices.Contains(has.macs, e.MAC), !has.exists && slot.Keeper() == "": // The machine takes the IP of a deleted VM over.
		return OtherHolder{}, false
	case !has.exists || isUnplugged:
		other.What, other.IsUnsure = other.What+", for an interface that does not exist now", true
	case len(has.macs) == 0:
		other.What += ", which has no fixed MAC address"
	default:
		other.What += ", which has the MAC address " + plaintext.FirstFew(has.macs)
	}
	return other, true
}

// ownerList is the VMs or the pods of a namespace.
type ownerList struct {
	namespace string
	isOfVMs   bool
}

// locateOwner returns where the pod or VM of an IP is listed. name is "" for any other owner.
func locateOwner(slot block.Slot) (_ ownerList, name string) {
	if slot.OfVM() {
		return ownerList{slot.Active.Namespace, true}, slot.Active.VM
	}
	return ownerList{slot.Active.Namespace, false}, slot.Active.Pod
}

// interfaces are those of a pod, or of a VM and its instance together.
type interfaces struct {
	exists bool
	macs   []string // the fixed ones
	links  []string // of a VM: the names that its launcher's links can have
}

// addMAC adds a MAC address, unless it is empty. KubeVirt and Multus refuse a malformed one.
func (i *interfaces) addMAC(text string) {
	if mac, err := pool.ParseMAC(text); err == nil && !slices.Contains(i.macs, mac) {
		i.macs = append(i.macs, mac)
	}
}

// listInterfaces returns the interfaces of each pod or VM by its name.
func (c *Cluster) listInterfaces(ctx context.Context, list ownerList) (map[string]interfaces, error) {
	byName := map[string]interfaces{}
	if !list.isOfVMs {
		pods := c.API.Metadata.Resource(corev1.SchemeGroupVersion.WithResource("pods")).Namespace(list.namespace)
		return byName, kubewatch.ForEach(ctx, pods.List, metav1.ListOptions{}, func(pod *metav1.PartialObjectMetadata) {
			has := interfaces{exists: pod.DeletionTimestamp == nil}
			for _, key := range []string{multus.DefaultNetworkKey, multus.NetworksKey} {
				for _, network := range multus.ParseNetworks(pod.Annotations[key], "") {
					has.addMAC(network.MAC)
				}
			}
			byName[pod.Name] = has
		})
	}
	vms, err := c.ListVMs(ctx, list.namespace)
	for name, vm := range vms {
		has := interfaces{exists: !vm.IsDeleting}
		for _, spec := range []guest.Spec{vm.Template.Spec, vm.InstanceSpec} {
			has.links = append(has.links, spec.ListLinks(func(guest.Interface) bool { return true })...)
			for _, i := range spec.Domain.Devices.Interfaces {
				has.addMAC(i.MACAddress)
			}
		}
		byName[name.Name] = has
	}
	return byName, err
}
