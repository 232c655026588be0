// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"context"
	"encoding/json"
	"maps"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/internal/kubeobjects/guest"
	"github.com/allod/allod/vmipam"
)

// explainVMRequests adds a finding for each request of a VM that has no effect.
func explainVMRequests(ctx context.Context, c *store.Cluster, part *store.Part, v vmCase, e *VMExplanation) error {
	all := &e.Findings
	own, template, macs, err := readVMSpec(ctx, c, v)
	if err != nil {
		all.add("the annotations of the VM were not checked: "+output.OneLine(err), "")
	}
	ofHosts := listHostAddrs(v.s, macs)
	if err := part.AddAddresses(ctx, ofHosts...); err != nil { // other owners may have them
		return err
	}
	v.s = part.Snapshot()

	// Some products read the VirtualMachine itself. The launcher has the template as it was at the start, and what plugins have added.
	a := author{name: "the VM", isVM: true, annotations: map[string]string{}}
	maps.Copy(a.annotations, own)
	maps.DeleteFunc(a.annotations, func(key, _ string) bool { return annotation.Ours(key) })
	requests, vmi := requestCase{s: v.s, pod: kube.Meta{Annotations: template}}, vmipam.Instance{UID: v.vmUID, MACs: macs}
	if v.launcher != nil {
		launcher := kube.PodStateOf(v.launcher)
		requests, vmi = requestCase{s: v.s, name: launcher.Name, pod: launcher.Meta}, v.vmi
		all.addAll(requests.explainIneffective(ctx, c.Reader)...)
		maps.Copy(a.annotations, v.launcher.Annotations)
		a.settled = launcher.ListReported()
	}
	found, afterRestart := requests.explainHosts(v.findAddresses(), vmi)
	all.addAll(found...)
	e.SurvivesRestart.lowerTo(afterRestart)
	maps.Copy(a.annotations, template)
	for _, at := range v.findAddresses() {
		a.settled = append(a.settled, at.Addr)
	}
	a.settled = append(a.settled, ofHosts...) // the VM gets them at its next start
	all.addAll(explainMisplaced("the VirtualMachine", own, a.annotations)...)
	all.addAll(a.explainNearMisses(annotation.NearMisses(a.annotations))...)
	return nil
}

// readVMSpec returns the annotations of a VirtualMachine, and the annotations and MAC addresses of its template. An
// instance alone has none of them.
func readVMSpec(ctx context.Context, c *store.Cluster, v vmCase) (own, template, macs map[string]string, err error) {
	if v.vmUID == "" {
		return nil, nil, nil, nil
	}
	object, err := c.API.Dynamic.Resource(kubefacts.VMResource).Namespace(v.Namespace).Get(ctx, v.Name, metav1.GetOptions{})
	if err != nil {
		return nil, nil, nil, err
	}
	var vm struct {
		Spec struct {
			Template struct {
				Metadata metav1.ObjectMeta
				Spec     guest.Spec
			}
		}
	}
	text, _ := object.MarshalJSON() // it has just been decoded
	err = json.Unmarshal(text, &vm)
	return object.GetAnnotations(), vm.Spec.Template.Metadata.Annotations, vm.Spec.Template.Spec.MapMACs(), err
}
