// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/test/fixture"
)

// podInterfaces are the interfaces that the pods of these tests can have.
var podInterfaces = []string{"eth0", "net1", "net2", "net3"}

// look writes the addresses of the sandboxes into the ledger. The addresses come from the
// kernel, and the list of ready sandboxes from the runtime. Other sandboxes need no address any
// more.
func (c *cluster) look() error {
	ready, err := c.sandboxes()
	if err != nil {
		return err
	}
	for id, s := range c.known {
		if _, ok := ready[id]; !ok {
			for _, s.IfName = range podInterfaces {
				c.ledger.Ends(s)
			}
			delete(c.known, id)
		}
	}
	for id, s := range ready {
		if _, ok := c.known[id]; ok {
			continue
		}
		netns := &fixture.Netns{Name: s.Pod, Path: s.Netns}
		if _, err := netns.Addrs("eth0"); err != nil {
			continue // the sandbox has just ended
		}
		for _, ifName := range podInterfaces {
			addrs, _ := netns.Addrs(ifName) // most pods have only eth0
			attached := s
			attached.IfName = ifName
			for _, a := range addrs {
				c.ledger.Added(attached, a.Addr())
			}
		}
		c.known[id] = s
	}
	return nil
}

// sandboxes returns the ready sandboxes with their own network, by container ID.
func (c *cluster) sandboxes() (map[string]fixture.Sandbox, error) {
	ctx := c.t.Context()
	list, err := c.runtime.CRI.ListPodSandbox(ctx, &runtimeapi.ListPodSandboxRequest{Filter: &runtimeapi.PodSandboxFilter{
		State: &runtimeapi.PodSandboxStateValue{State: runtimeapi.PodSandboxState_SANDBOX_READY},
	}})
	if err != nil {
		return nil, err
	}
	out := map[string]fixture.Sandbox{}
	for _, s := range list.GetItems() {
		if known, ok := c.known[s.GetId()]; ok {
			out[s.GetId()] = known
			continue
		}
		r, err := c.runtime.CRI.PodSandboxStatus(ctx, &runtimeapi.PodSandboxStatusRequest{PodSandboxId: s.GetId(), Verbose: true})
		if err != nil {
			continue // the sandbox has just ended
		}
		if r.GetStatus().GetLinux().GetNamespaces().GetOptions().GetNetwork() == runtimeapi.NamespaceMode_NODE {
			continue
		}
		netns, err := netnsOf(r.GetInfo()["info"])
		if err != nil {
			return nil, err
		}
		m := s.GetMetadata()
		out[s.GetId()] = fixture.Sandbox{
			ContainerID: s.GetId(), Namespace: m.GetNamespace(), Pod: m.GetName(), UID: m.GetUid(),
			Netns: c.path(netns),
		}
	}
	return out, nil
}

// netnsOf returns the path of a sandbox's network namespace from containerd's information about
// the sandbox.
func netnsOf(info string) (string, error) {
	var i struct {
		RuntimeSpec struct {
			Linux struct {
				Namespaces []struct{ Type, Path string }
			}
		}
	}
	if err := json.Unmarshal([]byte(info), &i); err != nil {
		return "", err
	}
	for _, ns := range i.RuntimeSpec.Linux.Namespaces {
		if ns.Type == "network" {
			return ns.Path, nil
		}
	}
	return "", fmt.Errorf("no network in %s", info)
}

// slots returns the addresses of this node's pods that are not free. Every block must be valid
// (INV-4).
func (c *cluster) slots() ([]fixture.Allocation, error) {
	blocks, err := c.store.Store().Blocks.List(c.t.Context(), datastore.Query{})
	if err != nil {
		return nil, err
	}
	var out []fixture.Allocation
	for _, b := range blocks {
		if err := b.Value.Check(); err != nil {
			return nil, fmt.Errorf("block %s: %w", b.Key, err)
		}
		for a, slot := range b.Value.All() {
			h := fixture.Allocation{Address: a, State: "cooling"}
			if o := slot.Active; slot.State == block.Allocated {
				h = fixture.Allocation{Address: a, State: fixture.Allocated, Pod: o.Pod, ContainerID: o.ContainerID, IfName: o.IfName, Node: o.Node}
			}
			out = append(out, h)
		}
	}
	return out, nil
}

// agrees compares the ledger with the present blocks.
func (c *cluster) agrees() error {
	if err := c.look(); err != nil {
		return err
	}
	stored, err := c.slots()
	if err != nil {
		return err
	}
	return c.ledger.Judge(stored).Err()
}

// awaitAgreement waits until the blocks have exactly the addresses of the sandboxes. If two
// sandboxes had the same address at any time, it fails.
func (c *cluster) awaitAgreement() {
	c.t.Helper()
	await(c.t, "runtime and blocks agree", c.agrees)
}

// awaitEmpty waits until every address is free.
func (c *cluster) awaitEmpty() {
	c.t.Helper()
	await(c.t, "every address is free", func() error {
		slots, err := c.slots()
		if len(slots) > 0 {
			err = errors.Join(err, fmt.Errorf("%v", slots))
		}
		return err
	})
}

// addresses returns the addresses of a pod's running sandbox, in order.
func (c *cluster) addresses(pod string) ([]netip.Addr, error) {
	if err := c.look(); err != nil {
		return nil, err
	}
	var out []netip.Addr
	for _, h := range c.ledger.Held() {
		if h.Pod == pod {
			out = append(out, h.Address)
		}
	}
	slices.SortFunc(out, netip.Addr.Compare)
	return out, nil
}

// ended returns an error while the runtime runs a pod.
func (c *cluster) ended(pod string) error {
	list, err := c.runtime.CRI.ListPodSandbox(c.t.Context(), &runtimeapi.ListPodSandboxRequest{})
	for _, s := range list.GetItems() {
		if s.GetMetadata().GetName() == pod && s.GetState() == runtimeapi.PodSandboxState_SANDBOX_READY {
			err = errors.Join(err, fmt.Errorf("%s runs", pod))
		}
	}
	return err
}
