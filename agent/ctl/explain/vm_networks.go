// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"context"
	"slices"

	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/guest"
	"github.com/allod/allod/internal/problem"
)

// explainVMNetworks returns a finding for each network on which the guest reaches nobody, or would after its next start.
func explainVMNetworks(ctx context.Context, c *store.Cluster, v vmCase) []Finding {
	g := diagnose.Guest{VM: v.Namespace + "/" + v.Name, BridgedLinks: v.spec.template.spec.ListLinks(guest.Interface.IsBridged)}
	pod := v.spec.template.predictLauncher(v.VMName, nil)
	if v.launcher != nil {
		g.Node, g.BridgedLinks, pod = v.launcher.Spec.NodeName, v.vmi.BridgedLinks, kube.PodStateOf(v.launcher).Meta
	}
	g.Networks = slices.Concat(pod.FirstNetwork, pod.Networks)
	for i := range pod.FirstNetwork {
		g.Networks[i].Interface = guest.FirstLink
	}
	found, err := diagnose.ReadNetworksOfGuest(ctx, c, g)
	if err != nil {
		return []Finding{cannotTell("whether the VM's networks can carry its traffic", err)}
	}
	return fromDiagnosis(found, problem.Command{}, nil)
}
