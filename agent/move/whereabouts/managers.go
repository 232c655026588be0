// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"cmp"
	"encoding/json"
	"strings"

	"github.com/allod/allod/agent/move"
	"github.com/allod/allod/agent/move/conflist"
	"github.com/allod/allod/ipam/plaintext"
)

// This file finds the programs that would undo the rewrite of a NetworkAttachmentDefinition.

// ipamFields has the field with the IPAM configuration, for the kinds from which operators make networks.
var ipamFields = map[string]string{
	"SriovNetwork": "spec.ipam", "SriovIBNetwork": "spec.ipam", "OVSNetwork": "spec.ipam",
	"MacvlanNetwork": "spec.ipam", "HostDeviceNetwork": "spec.ipam", "IPoIBNetwork": "spec.ipam",
	"Network": `"ipam" in spec.additionalNetworks[].rawCNIConfig`,
}

// findManager returns the object from which a program writes n. kind is "" if there is none.
func (n *network) findManager() (kind, name string) {
	annotations, labels := n.object.GetAnnotations(), n.object.GetLabels()
	if owners := n.object.GetOwnerReferences(); len(owners) > 0 {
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

// noteManager says what to edit so that the rewritten configuration of n stays.
func (n *network) noteManager(plan *move.Plan, rewritten string) {
	kind, name := n.findManager()
	if kind == "" {
		return
	}
	document, _ := conflist.ParseObject([]byte(rewritten))
	ipam, _ := json.Marshal(conflist.FindPlugin(document, "allod")["ipam"])
	plan.Note("%s belongs to %s, which will undo the rewrite, and then new pods on this network cannot start. "+
		"Right after the migration, set %s there to %s; after a rollback, set it back",
		n, plaintext.Line(kind+" "+name), cmp.Or(ipamFields[kind], `the network's "ipam"`), ipam)
}
