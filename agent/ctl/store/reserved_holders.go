// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/internal/kubeobjects/selection"
	"github.com/allod/allod/internal/rules/macreserved"
	"github.com/allod/allod/internal/text/listing"
	"github.com/allod/allod/internal/text/macaddr"
	"github.com/allod/allod/internal/watch/paging"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/multus"
	"github.com/allod/allod/ipam/pool"
)

// OtherHolder says that the IP of a MAC reservation is allocated to an owner that does not have that MAC address.
type OtherHolder struct {
	Reservation, AddressSpace, What string
	// IsUnsure says that the owner is absent, so it may come back with the MAC address.
	IsUnsure bool
}

// FindOtherHolders compares the MAC reservations with the owners of their IPs in s. No record has a MAC address, so it lists
// the pods or VMs in the namespaces of those owners. It reads nothing if no reserved IP is allocated.
//
// Any interface of the owner counts, because an IP moves to the right one of them at the next start.
func (c *Cluster) FindOtherHolders(ctx context.Context, s snapshot.Snapshot, reservations []pool.Reservation) (found []OtherHolder, _ error) {
	listed := map[ownerList]macsByName{}
	for _, r := range reservations {
		finder := snapshot.NewFinder(s.In(r.AddressSpace))
		for _, e := range macreserved.ListAll(r) {
			slot := finder.Find(e.Addr)[0].Slot
			if slot.State != block.Allocated || slot.IsForeign() { // check reports the other machines itself
				continue
			}
			list, name := locateOwner(slot)
			if name != "" && listed[list] == nil {
				var err error
				if listed[list], err = c.listMACs(ctx, list); err != nil {
					return found, err
				}
			}
			macs, exists := listed[list][name]
			other := OtherHolder{Reservation: r.Name, AddressSpace: r.AddressSpace}
			other.What = fmt.Sprintf("%s is reserved for %s, but is allocated to %s", e.Addr, e, slot.DescribeOwner())
			switch {
			case name == "": // a Service, or a node's tunnel
			case slices.Contains(macs, e.MAC), !exists && !slot.Outlives():
				continue
			case !exists:
				other.What, other.IsUnsure = other.What+", whose MAC address is unknown while it is absent", true
			case len(macs) == 0:
				other.What += ", which sets no MAC address in its macAddress or its annotation for Multus"
			default:
				other.What += ", which has the MAC address " + listing.FirstFew(macs)
			}
			found = append(found, other)
		}
	}
	return found, nil
}

// ownerList is the VMs or the pods of a namespace.
type ownerList struct {
	namespace string
	isOfVMs   bool
}

// macsByName has the fixed MAC addresses of each pod or VM in an ownerList.
type macsByName map[string][]string

// add notes that the owner exists, and has these MAC addresses. KubeVirt and Multus refuse a malformed one.
func (m macsByName) add(name string, texts []string) {
	macs := m[name]
	for _, text := range texts {
		if mac, err := macaddr.Parse(text); err == nil && !slices.Contains(macs, mac) {
			macs = append(macs, mac)
		}
	}
	m[name] = macs
}

// locateOwner returns where the pod or VM of an IP is listed. name is "" for any other owner.
func locateOwner(slot block.Slot) (_ ownerList, name string) {
	if slot.OfVM() {
		return ownerList{slot.Active.Namespace, true}, slot.Active.VM
	}
	return ownerList{slot.Active.Namespace, false}, slot.Active.Pod
}

func (c *Cluster) listMACs(ctx context.Context, list ownerList) (macsByName, error) {
	macs := macsByName{}
	if !list.isOfVMs {
		pods := c.API.Metadata.Resource(corev1.SchemeGroupVersion.WithResource("pods")).Namespace(list.namespace)
		return macs, paging.ForEach(ctx, pods.List, metav1.ListOptions{}, func(pod *metav1.PartialObjectMetadata) {
			if pod.DeletionTimestamp == nil {
				macs.add(pod.Name, listMACsOfPod(pod.Annotations))
			}
		})
	}
	listVMs := func(resource schema.GroupVersionResource, pathToSpec ...string) error {
		vms := c.API.Dynamic.Resource(resource).Namespace(list.namespace)
		return paging.ForEach(ctx, vms.List, metav1.ListOptions{}, func(vm *unstructured.Unstructured) {
			macs.add(vm.GetName(), listMACsOfGuest(vm, pathToSpec))
		})
	}
	if err := listVMs(kubefacts.VMResource, "spec", "template", "spec"); err != nil {
		return nil, err
	}
	return macs, listVMs(kubefacts.VMIResource, "spec")
}

func listMACsOfPod(annotations map[string]string) (macs []string) {
	for _, key := range []string{multus.DefaultNetworkKey, multus.NetworksKey} {
		for _, network := range selection.Parse(annotations[key], "") {
			macs = append(macs, network.MAC)
		}
	}
	return macs
}

func listMACsOfGuest(vm *unstructured.Unstructured, pathToSpec []string) (macs []string) {
	// KubeVirt validates the types.
	interfaces, _, _ := unstructured.NestedSlice(vm.Object, slices.Concat(pathToSpec, []string{"domain", "devices", "interfaces"})...)
	for _, i := range interfaces {
		fields, _ := i.(map[string]any)
		mac, _ := fields["macAddress"].(string)
		macs = append(macs, mac)
	}
	return macs
}

// warnOfOtherHolders warns about the IPs of the applied MAC reservations that others hold.
func (c *Cluster) warnOfOtherHolders(ctx context.Context, done []Applied, before snapshot.Snapshot, objects []v1alpha1.Object) {
	for _, r := range reservationsAfter(snapshot.Snapshot{}, objects) {
		a := resultOfReservation(done, r.Name)
		found, err := c.FindOtherHolders(ctx, before, []pool.Reservation{r})
		for _, other := range found {
			a.Risks = append(a.Risks, "has a MAC reservation whose IP is in use: "+other.What)
		}
		if err != nil {
			a.Notes = append(a.Notes, "has IPs in use, whose owners' MAC addresses were not checked: "+output.OneLine(err))
		}
	}
}
