// SPDX-License-Identifier: Apache-2.0

//go:build integration

package whereabouts

import (
	"fmt"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

func obstacleSpecs(c *cluster) {
	define := func(name, ipam string) network {
		c.define(name, fmt.Sprintf(`{"cniVersion": "1.0.0", "type": "macvlan", "ipam": {"type": "whereabouts", %s}}`, ipam))
		DeferCleanup(func() error { return c.definitions().Delete(c.ctx, name, metav1.DeleteOptions{}) })
		return network{name: name}
	}

	It("names all obstacles at once, and the real run changes nothing either: case X6, case X21", func() {
		define("typo", `"range": "10.40.0.0/33"`)
		define("twin", `"range": "10.30.0.0/24", "network_name": "fast", "gateway": "10.30.0.1"`)

		onGateway := c.newPod(c.nodes[0], define("routed", `"range": "10.50.0.0/24", "gateway": "10.50.0.1"`))
		onGateway.config = c.configOf(onGateway.network)
		Expect(c.call("ADD", onGateway, onGateway.config).Err()).To(Succeed())
		DeferCleanup(func() error {
			c.end(onGateway)
			return c.api.Resource(theirs.WithResource("ippools")).Namespace(metav1.NamespaceSystem).Delete(c.ctx, "10.50.0.0-24", metav1.DeleteOptions{})
		})

		first := c.running()[0]
		second := c.newPod(c.nodes[0], first.network)
		second.config = first.config
		c.show(second, first.result.Addrs()[0].String())
		DeferCleanup(c.end, second)

		Expect(c.operator.Apply(c.ctx, apiserver.Manifest("IPPool", "mine", "cidr: 10.10.4.0/24, blockSize: 28"))).To(Succeed())
		DeferCleanup(func() { suite.Must(c.operator.Must(c.ctx, "", "delete", "ippool/mine")) })

		Expect(c.server.DeletePod(c.ctx, metav1.NamespaceSystem, "allod-node-2")).To(Succeed())
		DeferCleanup(func() { c.addAgentPod("node-2") })

		for _, flags := range [][]string{{"--dry-run"}, nil} {
			r := c.run(run{}, flags...)
			Expect(r.Exit).To(Equal(1))
			Expect(r.writes).To(BeEmpty())
			Expect(r.Stderr).To(ContainSubstring("6 obstacles"), r.Stdout)
			for _, object := range []string{
				"NetworkAttachmentDefinition default/typo", "NetworkAttachmentDefinition default/twin", "pod default/" + onGateway.Pod,
				"address " + first.result.Addrs()[0].String(), "IPPool mine of Allod", "node node-2",
			} {
				Expect(r.Stdout).To(ContainSubstring("obstacle " + object + "\n"))
			}
		}
	})

	It("lists the steps after a warning of a live-migrated guest, and writes nothing: case X25", func() {
		launcher := c.mustStart(c.nodes[0], c.running()[0].network)
		DeferCleanup(c.end, launcher)
		patch := encode(object{"metadata": object{
			"labels":          object{"kubevirt.io": "virt-launcher", "kubevirt.io/migrationJobUID": "m1"},
			"ownerReferences": []object{{"apiVersion": "kubevirt.io/v1", "kind": "VirtualMachineInstance", "name": "db", "uid": "vmi-1", "controller": true}},
		}})
		suite.Must(c.core.CoreV1().Pods(lab.Namespace).Patch(c.ctx, launcher.Pod, types.MergePatchType, patch, metav1.PatchOptions{}))

		r := c.mustRun(run{}, "--dry-run")
		Expect(r.Stdout).To(MatchRegexp(`(?s)note: VM default/db .*IPReservation.*\[1/7\]`))
		Expect(r.Stdout).To(And(ContainSubstring("[7/7]"), ContainSubstring("no obstacle")))
		Expect(r.writes).To(BeEmpty())
	})

	It("refuses --node, and --finish before the move", func() {
		r := c.run(run{}, "--node", c.nodes[0])
		Expect(r.Exit).To(Equal(2))
		Expect(r.Stderr).To(ContainSubstring("moves as a whole"))
		r = c.run(run{}, "--finish")
		Expect(r.Exit).To(Equal(1))
		Expect(r.Stdout).To(ContainSubstring("it is waiting, not moved"))
		Expect(r.writes).To(BeEmpty())
	})
}
