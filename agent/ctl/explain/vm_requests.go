// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/agent/ctl/nextstart"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/internal/guest"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// explainVMRequests adds what the requests of a VM come to, and a finding for each one that has no effect.
func explainVMRequests(ctx context.Context, c *store.Cluster, part *store.Part, v vmCase, e *VMExplanation) error {
	all := &e.Findings
	own, template := v.spec.annotations, v.spec.template
	if v.spec.err != nil {
		all.add("the annotations of the VM were not checked: "+output.OneLine(v.spec.err), "")
	}
	reserved := listAddrsOfMACs(v.s, template.spec.MapMACs())
	if err := part.AddAddresses(ctx, reserved...); err != nil { // other owners may have them
		return err
	}
	v.s = part.Snapshot()
	places := v.findAddresses()

	// Some products read the VirtualMachine itself. The launcher has the template as it was at the start, and what plugins have added.
	a := author{name: "the VM", isVM: true, annotations: map[string]string{}}
	maps.Copy(a.annotations, own)
	maps.DeleteFunc(a.annotations, func(key, _ string) bool { return annotation.Ours(key) })
	requests := requestCase{Pod: v.describeNextLauncher()}
	if v.launcher != nil {
		requests.Pod = v.describeLauncher()
		all.addAll(requests.explainIneffective(ctx, c.Reader)...)
		maps.Copy(a.annotations, v.launcher.Annotations)
		a.settled = kube.PodStateOf(v.launcher).ListReported()
	}
	if v.launcher != nil || (v.vmUID != "" && v.spec.err == nil) {
		explainVMInterfaces(ctx, c, v, requests, e)
	}
	maps.Copy(a.annotations, template.meta.Annotations)
	for _, at := range places {
		a.settled = append(a.settled, at.Addr)
	}
	a.settled = append(a.settled, reserved...) // the VM gets them at its next start
	all.addAll(explainMisplaced("the VirtualMachine", own, a.annotations)...)
	all.addAll(a.explainNearMisses(annotation.NearMisses(a.annotations))...)
	return nil
}

// explainVMInterfaces adds why the VM has each IP, and what its next start will change.
func explainVMInterfaces(ctx context.Context, c *store.Cluster, v vmCase, k requestCase, e *VMExplanation) {
	places, isStopped := v.findOwnAddresses(), e.State == owners.VMStopped
	if len(places) == 0 && !isStopped {
		return
	}
	var err error
	if k.NamespaceMeta, err = c.Reader.Namespace(ctx, v.Namespace); err != nil {
		e.Findings.addAll(cannotTell("what the VM's next start would get", err))
		e.SurvivesRestart.lowerTo(survivalUnknown)
		return
	}
	read, networks := k.ReadInterfaces, k.ReadNetworks(ctx, c.Reader)
	if isStopped {
		read = k.ReadAllInterfaces
	}
	interfaces := read(ctx, c.Reader, networks, places)
	for i := range e.Addresses {
		k.addSource(&e.Addresses[i].HolderRow, interfaces)
	}
	found, afterRestart := k.explainNextStart(interfaces)
	if len(places) == 0 && len(found) == 0 {
		found.add("the VM has no IP address yet, and gets one when it starts", "")
	}
	e.Findings.addAll(append(listSkippedLANs(interfaces, networks), found...)...)
	k.explainGuestSettings(e, interfaces)
	e.SurvivesRestart.lowerTo(afterRestart)
}

// describeNextLauncher returns the launcher that the template would give the VM.
func (v vmCase) describeNextLauncher() nextstart.Pod {
	t := v.spec.template
	return nextstart.Pod{
		Records: v.s, Namespace: v.Namespace, Name: v.Name, Meta: t.predictLauncher(v.VMName, v.findAddresses()),
		VMI: t.predictInstance(v.vmUID), PodNetwork: v.eth0.findKnownRequest(),
	}
}

// describeLauncher returns v.launcher, which must exist.
func (v vmCase) describeLauncher() nextstart.Pod {
	launcher := kube.PodStateOf(v.launcher)
	p := nextstart.Pod{Records: v.s, Namespace: v.Namespace, Name: launcher.Name, Meta: launcher.Meta, VMI: v.vmi, PodNetwork: v.eth0.findKnownRequest()}
	if i := slices.IndexFunc(v.nodes, func(n pool.Node) bool { return n.Name == launcher.Node }); i >= 0 {
		p.Node = v.nodes[i]
	} else if v.areNodesRefused {
		p.Node.Name = launcher.Node
	}
	return p
}

// vmSpec is what a VirtualMachine asks for. It is zero for an instance alone.
type vmSpec struct {
	annotations map[string]string // its own
	template    vmTemplate
	err         error // why it could not be read
}

// vmTemplate is the template of a VirtualMachine.
type vmTemplate struct {
	meta      metav1.ObjectMeta
	spec      guest.Spec
	dnsPolicy corev1.DNSPolicy
	dnsConfig *corev1.PodDNSConfig
}

// predictInstance returns what is known about the next instance of a VM.
func (t vmTemplate) predictInstance(vmUID string) vmipam.Instance {
	return vmipam.Instance{
		UID: vmUID, MACs: t.spec.MapMACs(), InterfaceNames: t.spec.MapNames(),
		BridgedLinks: t.spec.ListLinks(guest.Interface.IsBridged), LacksPodIP: t.spec.LacksPodIP(),
	}
}

func (t vmTemplate) predictLauncher(vm owners.VMName, places []snapshot.Place) kube.Meta {
	return nextstart.PredictLauncher(types.NamespacedName(vm), t.meta, t.spec, places)
}

func readVMSpec(ctx context.Context, c *store.Cluster, v vmCase) vmSpec {
	if v.vmUID == "" {
		return vmSpec{}
	}
	object, err := c.API.Dynamic.Resource(ownerlookup.VMResource).Namespace(v.Namespace).Get(ctx, v.Name, metav1.GetOptions{})
	if err != nil {
		return vmSpec{err: err}
	}
	var vm struct {
		Spec struct {
			Template struct {
				Metadata metav1.ObjectMeta
				Spec     struct {
					guest.Spec
					DNSPolicy corev1.DNSPolicy
					DNSConfig *corev1.PodDNSConfig
				}
			}
		}
	}
	text, _ := object.MarshalJSON() // it has just been decoded
	err = json.Unmarshal(text, &vm)
	t := vm.Spec.Template
	return vmSpec{object.GetAnnotations(), vmTemplate{t.Metadata, t.Spec.Spec, t.Spec.DNSPolicy, t.Spec.DNSConfig}, err}
}
