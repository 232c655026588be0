// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"fmt"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
)

// pausingPlugin takes the place of a plugin, and stops its ADD for one interface until a line is written to a FIFO.
// Its arguments are the plugin, the interface, and "before" or "after".
const pausingPlugin = `#!/bin/sh
plugin=/opt/cni/%[1]s
[ "$CNI_COMMAND $CNI_IFNAME" = "ADD %[2]s" ] || exec $plugin
pause() { mv /run/pause.armed /run/pause.reached && read -r _ </run/pause.reached; }
[ %[3]s = after ] || { pause; exec $plugin; }
result=$($plugin) || { echo "$result"; exit 1; }
pause
echo "$result"
`

// addPoint is a point of an ADD: before or after a plugin does its work for an interface.
type addPoint struct{ when, plugin, ifName string }

// pluginState is what becomes of the plugins of an ADD when CRI-O is killed.
type pluginState string

const (
	// systemd kills the plugins with CRI-O, but not those that the daemon of thick Multus has started.
	pluginsDie      pluginState = "die with it"
	pluginsGoOn     pluginState = "go on"
	pluginsGoOnLate pluginState = "go on after the next sandbox has started"
)

// listProcesses returns a command that prints the PIDs of a host's processes with this text in their environment.
func listProcesses(text string) string {
	return "grep -lsF '" + text + "' /proc/[0-9]*/environ | cut -d / -f 3 | xargs"
}

func listPlugins(pod string) string { return listProcesses("K8S_POD_NAME=" + pod + ";") }

func (h kubeadmHost) awaitEndOfPlugins(ctx context.Context, pod string) {
	GinkgoHelper()
	h.await(ctx, `[ -z "$(`+listPlugins(pod)+`)" ]`)
}

// createPausedPod creates a pod, and returns when its ADD has stopped at a point.
func (c *crioCluster) createPausedPod(ctx context.Context, node kubeadmHost, pod, ip string, at addPoint) {
	GinkgoHelper()
	installed, saved := binDir+"/"+at.plugin, "/opt/cni/"+at.plugin
	node.write("/var/lib/pausing", fmt.Sprintf(pausingPlugin, at.plugin, at.ifName, at.when))
	replaceWith := func(file string) string { return fmt.Sprintf("cp %s %s.new && mv %[2]s.new %[2]s", file, installed) }
	node.run(ctx, "rm -f /run/pause.* && mkfifo /run/pause.armed && cp --remove-destination "+installed+" "+saved, replaceWith("/var/lib/pausing"))
	defer node.run(ctx, replaceWith(saved))
	c.createLANPod(ctx, pod, ip, node, "")
	Eventually(ctx, node.path("/run/pause.reached"), patience).Should(BeAnExistingFile())
}

// killCRIO kills CRI-O during the paused ADD of a pod, and returns when that ADD has ended.
func (c *crioCluster) killCRIO(ctx context.Context, node kubeadmHost, pod string, state pluginState) {
	GinkgoHelper()
	plugins := node.run(ctx, listPlugins(pod))
	Expect(node.runtime.Restart(ctx)).To(Succeed())
	if state == pluginsDie {
		node.run(ctx, "kill -9 "+plugins)
		return
	}
	if state == pluginsGoOnLate {
		c.awaitReady(ctx, pod)
	}
	node.run(ctx, "timeout 60 sh -c 'echo >/run/pause.reached'")
	node.awaitEndOfPlugins(ctx, pod)
}

// killCRIOWhilePodWaits kills CRI-O while the ADD of a pod waits for the IP of a pod that is being deleted. That pod
// ends when the ADD of the next sandbox waits too.
func (c *crioCluster) killCRIOWhilePodWaits(ctx context.Context, pod, ip string) {
	GinkgoHelper()
	countWaits := func() int {
		log, err := c.worker.shell("cat /var/log/pods/kube-system_allod-agent-*/agent/*.log")
		Expect(err).NotTo(HaveOccurred(), log)
		return fixture.CountWaits(log, pod)
	}
	c.createLANPod(ctx, "holder", ip, c.admin, `/busybox, sleep, "3600"`) // As the first process, it ignores SIGTERM.
	c.awaitReady(ctx, "holder")
	c.admin.run(ctx, "kubectl delete pod holder --wait=false")
	c.createLANPod(ctx, pod, ip, c.worker, "")
	Eventually(ctx, countWaits, patience, "200ms").Should(Equal(1))
	Expect(c.worker.runtime.Restart(ctx)).To(Succeed())
	Eventually(ctx, countWaits, patience, "200ms").Should(BeNumerically(">", 1))
	c.admin.run(ctx, "kill -9 $("+listProcesses("HOSTNAME=holder")+")")
	c.worker.awaitEndOfPlugins(ctx, pod)
}
