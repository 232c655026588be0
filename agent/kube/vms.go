// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	apiwatch "k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/guest"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/rules/kept"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

var vmiResource = ownerlookup.VMIResource

var _ vmipam.LiveReader = (*Reader)(nil)

// ErrNoInstance is the error of [Reader.Instance] if the instance or its kind does not exist.
var ErrNoInstance = errors.New("no VirtualMachineInstance")

// Instance implements vmipam.LiveReader.
func (r *Reader) Instance(ctx context.Context, namespace, name string) (vmipam.Instance, error) {
	raw, err := r.readInstance(ctx, namespace, name)
	if err != nil {
		return vmipam.Instance{}, err
	}
	return vmipam.ParseInstance(raw)
}

// InstanceWithTaps is Instance, and adds the links with a binding plugin of the type managedTap to BridgedLinks. If the
// types cannot be read, it returns the instance without these links, and the error.
func (r *Reader) InstanceWithTaps(ctx context.Context, namespace, name string) (vmipam.Instance, error) {
	vmi, spec, err := r.readInstanceWithSpec(ctx, namespace, name)
	hasPlugin := func(i guest.Interface) bool { return i.Binding.Name != "" }
	if err != nil || len(spec.ListLinks(hasPlugin)) == 0 {
		return vmi, err
	}
	plugins, err := r.readBindingPlugins(ctx)
	isTap := func(i guest.Interface) bool {
		return i.MayHaveAddress() && plugins[i.Binding.Name].DomainAttachmentType == "managedTap"
	}
	vmi.BridgedLinks = append(vmi.BridgedLinks, spec.ListLinks(isTap)...)
	return vmi, err
}

// ListLaunchers returns the pods of an instance.
func (r *Reader) ListLaunchers(ctx context.Context, namespace, vmiUID string) (launchers []PodState, _ error) {
	var list corev1.PodList
	ofInstance := labels.Set{guest.InstanceLabel: vmiUID}.String()
	if err := r.core.Get().Namespace(namespace).Resource("pods").Param("labelSelector", ofInstance).Do(ctx).Into(&list); err != nil {
		return nil, fmt.Errorf("list the pods of a VM: %w", kubewatch.Advised(err, "the verb list on pods"))
	}
	for i := range list.Items {
		launchers = append(launchers, PodStateOf(&list.Items[i]))
	}
	return launchers, nil
}

// ReadGuest is Instance, and also tells the links whose addresses the guest may have.
func (r *Reader) ReadGuest(ctx context.Context, namespace, name string) (vmipam.Instance, kept.Run, error) {
	vmi, spec, err := r.readInstanceWithSpec(ctx, namespace, name)
	return vmi, kept.Run{VMIUID: vmi.UID, GuestLinks: spec.ListLinks(guest.Interface.MayHaveAddress)}, err
}

func (r *Reader) readInstanceWithSpec(ctx context.Context, namespace, name string) (vmipam.Instance, guest.Spec, error) {
	raw, err := r.readInstance(ctx, namespace, name)
	if err != nil {
		return vmipam.Instance{}, guest.Spec{}, err
	}
	var o struct{ Spec guest.Spec }
	vmi, err := vmipam.ParseInstance(raw)
	err = cmp.Or(err, json.Unmarshal(raw, &o))
	return vmi, o.Spec, err
}

type bindingPlugins map[string]struct{ DomainAttachmentType string }

// readBindingPlugins reads the object KubeVirt, of which a cluster has one in any namespace.
func (r *Reader) readBindingPlugins(ctx context.Context) (bindingPlugins, error) {
	raw, err := r.core.Get().AbsPath("/apis", vmiResource.Group, vmiResource.Version).Resource("kubevirts").DoRaw(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the binding plugins of KubeVirt: %w", kubewatch.Advised(err, "the verb list on kubevirts"))
	}
	var list struct {
		Items []struct {
			Spec struct {
				Configuration struct {
					Network struct{ Binding bindingPlugins }
				}
			}
		}
	}
	if err := json.Unmarshal(raw, &list); err != nil || len(list.Items) == 0 {
		return nil, err
	}
	return list.Items[0].Spec.Configuration.Network.Binding, nil
}

func (r *Reader) readInstance(ctx context.Context, namespace, name string) ([]byte, error) {
	res := r.core.Get().AbsPath("/apis", vmiResource.Group, vmiResource.Version).Namespace(namespace).Resource(vmiResource.Resource).Name(name).Do(ctx)
	what := "VirtualMachineInstance " + namespace + "/" + name
	switch err := res.Error(); {
	case apierrors.IsNotFound(err):
		return nil, fmt.Errorf("the API server %s has %w %s/%s; if the VM was stopped or KubeVirt was removed, delete the pod", r.server, ErrNoInstance, namespace, name)
	case err != nil:
		return nil, fmt.Errorf("read %s: %w", what, kubewatch.Advised(err, "the verb get on "+vmiResource.Resource))
	}
	return res.Raw()
}

// HolderState implements vmipam.LiveReader. It reads the pod that o names, and its node.
func (r *Reader) HolderState(ctx context.Context, o block.Owner) (vmipam.HolderState, error) {
	holder := owner.Holder{Type: block.Workload, Owner: o}
	lookup, err := ownerlookup.Read(ctx, r.cfg, []owner.Holder{holder})
	if err != nil {
		return vmipam.Alive, err
	}
	return gc.HolderStateOf(lookup.Node(o.Node), lookup.Owners(holder)[0]), nil
}

// ReadVMOf reads the VM that a record names, and judges it as the collector does. It returns owner.Absent if neither the VM, its
// instance, its pods nor its IPAMClaim exist, and owner.Terminating while the VM is being deleted.
func (r *Reader) ReadVMOf(ctx context.Context, addr netip.Addr, record block.Slot) (owner.Presence, error) {
	lookup, err := ownerlookup.Read(ctx, r.cfg, gc.HoldersOf(addr, record))
	if err != nil {
		return owner.Unknown, err
	}
	if lookup.IsVMDeleting(record.Active) {
		return owner.Terminating, nil
	}
	_, vm := gc.PresenceOf(lookup, addr, record)
	return vm, cmp.Or(lookup.VMFault(), lookup.KeeperFault())
}

// WatchArrivals returns a watch of the VMIs that migrate to a node, by namespace/name. A VMI leaves
// the watch when its migration has ended. WatchArrivals makes no call. changed is called after each
// change.
func WatchArrivals(cfg *rest.Config, node string, changed func(), log *slog.Logger) (*kubewatch.Objects[string, vmipam.Instance], error) {
	client, err := apiclient.Dynamic(cfg)
	if err != nil {
		return nil, err
	}
	objects, which := client.Resource(vmiResource), labels.Set{vmipam.LabelTargetNode: node}.String()
	return kubewatch.New(kubewatch.Source[string, vmipam.Instance]{
		Resource: vmiResource.Resource, Group: vmiResource.Group, Trim: TrimByName(instanceOf), Log: log, Changed: changed,
		Otherwise: "until they are, the address of a VM follows its migration some seconds late",
		Server: &cache.ListWatch{
			ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
				o.LabelSelector = which
				return objects.List(ctx, o)
			},
			WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (apiwatch.Interface, error) {
				o.LabelSelector = which
				return objects.Watch(ctx, o)
			},
		},
	}), nil
}

// instanceOf decodes a VirtualMachineInstance. If that fails it returns the zero Instance, and Reader.Instance
// reports the error when it reads the same object.
func instanceOf(o metav1.Object) vmipam.Instance {
	text, _ := json.Marshal(o)
	i, _ := vmipam.ParseInstance(text)
	return i
}
