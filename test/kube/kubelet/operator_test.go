// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// kubectl runs kubectl as the administrator, and returns its output.
func (c *cluster) kubectl(args ...string) string {
	c.t.Helper()
	out, err := c.server.Kubectl(c.t.Context(), args...)
	must(c.t, err)
	return out
}

// shell runs a script on the host, as root.
func (h *host) shell(script string) (string, error) {
	out, err := h.runtime.Command(h.t.Context(), "sh", "-ec", script).CombinedOutput()
	return string(out), err
}

// listNetwork prints the links, routes and rules of a host. Routes of the kernel itself are left
// out, because they appear some time after their link.
const listNetwork = `ip -br link | cut -d ' ' -f 1
(ip -4 route; ip -6 route) | grep -v 'proto kernel'
nft --stateless list ruleset`

func (h *host) network() string {
	h.t.Helper()
	out, err := h.net.Run(h.t.Context(), listNetwork)
	must(h.t, err)
	return out
}

// files returns the files that an installation may have written.
func (h *host) files() []string {
	h.t.Helper()
	out, err := h.shell("find " + binDir + " " + confDir + "; find /run /var/lib -maxdepth 2 -regex '.*/allod\\(/.*\\)?'")
	must(h.t, err)
	return strings.Fields(out)
}

// stopAgent deletes the agent's pod, and waits for its end.
func (c *cluster) stopAgent() {
	c.t.Helper()
	must(c.t, c.core.CoreV1().Pods(metav1.NamespaceSystem).Delete(c.t.Context(), c.agentPod(), metav1.DeleteOptions{}))
	c.awaitGoneIn(metav1.NamespaceSystem, c.agentPod())
}
