// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/ipam/block"
)

// leftNetworks says for the name in each NetworkAttachmentDefinition whether that network has left Allod. Several
// definitions can have one name, and all of them must have left.
type leftNetworks map[string]bool

func findLeftNetworks(definitions map[string]podnetwork.Network) leftNetworks {
	left := leftNetworks{}
	for _, n := range definitions {
		othersHaveLeft, hasOthers := left[n.Name]
		left[n.Name] = n.IPAM == podnetwork.Other && (othersHaveLeft || !hasOthers)
	}
	return left
}

// isLeftToGuest reports whether s is the IP of a VM that does not need Allod any more: no pod has it, and the VM's next pod
// will not ask for it. The record stays until the CRDs are deleted. A release would let another pod take the guest's IP.
func (left leftNetworks) isLeftToGuest(s block.Slot) bool {
	return isOfVMWithoutPod(s) && left[s.Active.Network]
}

func isOfVMWithoutPod(s block.Slot) bool { return s.OfVM() && len(s.Sandboxes()) == 0 }
