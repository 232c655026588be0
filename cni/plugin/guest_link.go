// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"log/slog"
	"strings"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/internal/probe"
)

// deleteGuestLink deletes the veth that ptp would leave in a launcher at its DEL. KubeVirt's bridge binding renames the
// veth, and gives its name to a dummy link, which ptp then deletes instead. The veth and the node's route would stay until
// the kernel frees the namespace, and so long the VM could not return to this node (case K12).
//
// The veth is looked up in the sandbox's own namespace, so a repeated DEL cannot hit a later launcher with the same IP.
// The link with the original name is left to ptp, which reads from it which masquerade rules to remove.
func (c Conf) deleteGuestLink(pod agentapi.Pod, ifName string) {
	if c.Type != "ptp" || c.Netns == "" || !isLauncher(pod) {
		return
	}
	link := nameGuestLink(ifName)
	if err := probe.NewLink(c.Netns, link).DeleteVeth(); err != nil {
		slog.Warn("the veth of a VM's pod is not deleted, so the VM's next pod on this node may have to wait for it", "interface", link, "err", err)
	}
}

// nameGuestLink returns the name that KubeVirt gives to a launcher's interface when it connects the guest to it.
func nameGuestLink(ifName string) string { return strings.TrimPrefix(ifName, "pod") + "-nic" }
