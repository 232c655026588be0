// SPDX-License-Identifier: Apache-2.0

//go:build integration

package whereabouts

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

// pod has one interface on one of the networks.
type pod struct {
	fixture.Sandbox
	node    string
	network network
	config  string // of its ADD; Multus sends the DEL with this one
	result  fixture.Result
	files   object // replace paths in the ipam object
}

func (p *pod) ofAllod() bool { return strings.Contains(p.config, `"allod"`) }

// call runs the IPAM plugin of a configuration, as Multus and the main plugin would.
func (c *cluster) call(verb string, p *pod, config string) fixture.Answer {
	var top object
	Expect(json.Unmarshal([]byte(config), &top)).To(Succeed())
	main := top
	if plugins, ok := top["plugins"].([]any); ok {
		main = plugins[0].(object)
	}
	main["cniVersion"], main["name"] = top["cniVersion"], cmp.Or[any](top["name"], p.network.name)
	ipam := main["ipam"].(object)
	plugin, paths := fixture.Plugin{Binary: c.whereabouts, Env: []string{"NODENAME=" + p.node}}, object{"configuration_path": c.path("whereabouts.conf")}
	if ipam["type"] == "allod" {
		plugin, paths = fixture.Plugin{Binary: filepath.Join(c.bin, "allod")}, object{
			"socket": c.path(p.node, "socket"), "lockFile": c.path(p.node, "lock"), "stateDir": c.path(p.node, "state"),
			"datastore": object{"kubeconfig": c.path(p.node, "direct")},
		}
	}
	main["ipam"] = fixture.Merge(fixture.Merge(ipam, paths), p.files)
	return suite.Must(plugin.Run(c.ctx, fixture.Call{Verb: verb, Sandbox: p.Sandbox, Config: encode(main)}))
}

// newPod creates a Pod object, and sends no ADD.
func (c *cluster) newPod(node string, n network) *pod {
	name := fmt.Sprintf("pod-%d", c.serial.Add(1))
	o := suite.Must(c.server.CreatePod(c.ctx, apiserver.Pod(node, metav1.ObjectMeta{Name: name})))
	return &pod{node: node, network: n, Sandbox: fixture.Sandbox{
		ContainerID: fixture.Digest(name), Netns: c.path("netns"), IfName: "net1", Namespace: lab.Namespace, Pod: name, UID: string(o.UID),
	}}
}

// add sends an ADD with the configuration of this moment. A refused pod is deleted.
func (c *cluster) add(p *pod) error {
	p.config = c.configOf(p.network)
	answer := c.call("ADD", p, p.config)
	if err := answer.Err(); err != nil {
		c.refused.Add(1)
		c.end(p)
		return err
	}
	c.added.Add(1)
	p.result = suite.Must(answer.Result())
	c.started(p)
	return nil
}

// started notes the result of a pod's ADD.
func (c *cluster) started(p *pod) {
	Expect(p.result.IPs).To(HaveLen(1))
	address := p.result.IPs[0].Address
	c.ledger.Added(p.Sandbox, address.Addr())
	Expect(address.Masked()).To(Equal(p.network.cidr))
	Expect(address.Addr()).To(Satisfy(p.network.hands))
	c.show(p, address.Addr().String())
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pods = append(c.pods, p)
}

// show writes the network-status of a pod.
func (c *cluster) show(p *pod, address string) {
	status := encode([]object{{"name": lab.Namespace + "/" + p.network.name, "interface": p.IfName, "ips": []string{address}}})
	patch := encode(object{"metadata": object{"annotations": object{"k8s.v1.cni.cncf.io/network-status": string(status)}}})
	suite.Must(c.core.CoreV1().Pods(lab.Namespace).Patch(c.ctx, p.Pod, types.MergePatchType, patch, metav1.PatchOptions{}))
}

func (c *cluster) startPod(node string, n network) (*pod, error) {
	p := c.newPod(node, n)
	return p, c.add(p)
}

// mustStart repeats a refused pod, as a kubelet does: an agent learns of a pool a moment after the command.
func (c *cluster) mustStart(node string, n network) (p *pod) {
	GinkgoHelper()
	Expect(fixture.Retry(c.ctx, func(context.Context) (err error) {
		p, err = c.startPod(node, n)
		return err
	})).To(Succeed())
	return p
}

// stopSandbox sends the DEL of a pod.
func (c *cluster) stopSandbox(p *pod) {
	c.mu.Lock()
	c.pods = slices.DeleteFunc(c.pods, func(q *pod) bool { return q == p })
	c.mu.Unlock()
	c.ledger.Ends(p.Sandbox)
	Expect(c.call("DEL", p, p.config).Err()).To(Succeed())
	if c.cleanUp && p.ofAllod() {
		p.files = nil
		Expect(c.call("DEL", p, p.network.config).Err()).To(Succeed())
	}
}

// end deletes a pod as a user and a kubelet do.
func (c *cluster) end(p *pod) {
	pods := c.core.CoreV1().Pods(lab.Namespace)
	Expect(pods.Delete(c.ctx, p.Pod, metav1.DeleteOptions{})).To(Succeed())
	c.stopSandbox(p)
	Expect(pods.Delete(c.ctx, p.Pod, *metav1.NewDeleteOptions(0))).To(Succeed())
}

// running returns the running pods, the oldest first.
func (c *cluster) running() []*pod {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.pods)
}

// replaceOne starts a pod. If that succeeds, a pod from the younger half ends, so the older half runs through all moves.
func (c *cluster) replaceOne() {
	i := int(c.serial.Load())
	pods := c.running()
	if _, err := c.startPod(c.nodes[i%(len(c.nodes)-1)], networks[i/2%len(networks)]); err == nil {
		c.end(pods[len(pods)/2])
	}
}

// whileReplacing replaces pods without a pause, from before do until after it.
func (c *cluster) whileReplacing(do func()) {
	ctx, stop := context.WithCancelCause(c.ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop(errors.New("done"))
	c.replaceOne()
	wg.Go(func() {
		defer GinkgoRecover()
		for ctx.Err() == nil {
			c.replaceOne()
		}
	})
	do()
}
