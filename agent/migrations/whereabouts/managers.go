// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/agent/migrations/conflist"
	"github.com/allod/allod/internal/plaintext"
)

// This file finds the programs that would undo the rewrite of a NetworkAttachmentDefinition.

// ipamFields has the field with the IPAM configuration, for the kinds from which operators make networks.
var ipamFields = map[string]string{
	"SriovNetwork": "spec.ipam", "SriovIBNetwork": "spec.ipam", "OVSNetwork": "spec.ipam",
	"MacvlanNetwork": "spec.ipam", "HostDeviceNetwork": "spec.ipam", "IPoIBNetwork": "spec.ipam",
	"Network": `"ipam" in spec.additionalNetworks[].rawCNIConfig`,
}

// findManager returns the object from which a program writes o. kind is "" if there is none.
func findManager(o metav1.Object) (kind, name string) {
	annotations, labels := o.GetAnnotations(), o.GetLabels()
	if owners := o.GetOwnerReferences(); len(owners) > 0 {
		return owners[0].Kind, owners[0].Name
	}
	if kindWithGroup, name, ok := strings.Cut(annotations["sriovnetwork.openshift.io/owner-ref"], "/"); ok { // an owner in another namespace
		kind, _, _ := strings.Cut(kindWithGroup, ".")
		return kind, name
	}
	application, _, _ := strings.Cut(annotations["argocd.argoproj.io/tracking-id"], ":")
	for _, m := range []struct{ kind, name string }{
		{"Argo CD application", application},
		{"Flux Kustomization", labels["kustomize.toolkit.fluxcd.io/name"]},
		{"Helm release", annotations["meta.helm.sh/release-name"]},
	} {
		if m.name != "" {
			return m.kind, m.name
		}
	}
	return "", ""
}

// describeEdit says what to edit so that n calls Allod for good.
func (w *world) describeEdit(n *network) string {
	rewritten, _ := w.rewriteNetwork(n) // reviewNetwork has the error
	document, _ := conflist.ParseObject([]byte(rewritten))
	ipam, _ := json.Marshal(conflist.FindPlugin(document, "allod")["ipam"])
	kind, name := findManager(n.object)
	where := "its manifest"
	if kind != "" {
		where = plaintext.Line(kind + " " + name)
	}
	return fmt.Sprintf("set %s in %s to %s", cmp.Or(ipamFields[kind], `the network's "ipam"`), where, ipam)
}

// noteManager warns of a program that will undo the rewrite of n.
func (w *world) noteManager(plan *migrations.Plan, n *network) {
	if kind, _ := findManager(n.object); kind != "" {
		plan.Note("%s has an owner that will undo the rewrite, and then new pods on this network cannot start. Right after the migration, %s", n, w.describeEdit(n))
	}
}

// listStranded returns the networks that call whereabouts, although Allod has taken r over.
func (w *world) listStranded(r *addrRange) []*network {
	return filter(r.networks, func(n *network) bool { return !n.moved && w.isServing(r) && !r.hasIPPoolAt(open) })
}

// noteUnsaved names the networks that a rollback cannot restore, because somebody else has made them call Allod.
func (w *world) noteUnsaved(plan *migrations.Plan) {
	for _, o := range w.definitions {
		request := podnetwork.ParseDefinition(configOf(o), o.GetName()).Request
		named := request.ListPools()
		isReturned := func(r *addrRange) bool { return len(named) > 0 && r.pool.Named(named) }
		kind, _ := findManager(o)
		if _, isSaved := o.GetAnnotations()[configKey]; (!isSaved || kind != "") && slices.ContainsFunc(w.rangesToReturn(), isReturned) {
			plan.Note("%s gets no IPs from Allod after the rollback; name whereabouts again in its manifest, or in the object from which an operator writes it", definitionName(refOf(o)))
		}
	}
}
