// SPDX-License-Identifier: Apache-2.0

//go:build linux

package onnode

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/kube/flannelnode"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/tunnel/kernel"
)

// checkMoved returns an error unless Allod serves the node.
func (w *taskRun) checkMoved(context.Context) error {
	state, err := w.readState()
	if err != nil {
		return err
	}
	if state != migrations.Moved && state != migrations.Finished {
		return fmt.Errorf("the node is not moved, but %s", state)
	}
	return nil
}

// handOver gives Flannel's link, with its addresses, to the node agent. flanneld must have ended.
func (w *taskRun) handOver(ctx context.Context) error {
	return runSteps(ctx, w.checkMoved, w.handOverAddresses, w.kernelStep(func(k *kernel.Kernel) error {
		links := w.Task.Flannel.Links()
		if links == nil {
			return nil
		}
		changed, err := k.Inherit(links[0])
		return w.reportIfChanged(changed, err, "gave link "+links[0]+" to the node agent")
	}))
}

// handOverAddresses records the addresses of Flannel's links as the tunnel addresses of the node agent.
func (w *taskRun) handOverAddresses(ctx context.Context) error {
	var book []ipam.Booking
	err := w.Change(ctx, func(ctx context.Context, c *ipam.Client) error {
		held, err := c.HostAllocations(ctx, w.Node.Name)
		for _, h := range held {
			isOfFlannelLink := h.Active.IfName == migration.Flannel && ipam.RulesOf(h.Type).Owner == ipam.OwnerNode
			if isOfFlannelLink {
				owner := tunnel.NodeFacts{Name: w.Node.Name, UID: w.NodeUID}.AddressOwner(tunnel.Type{Encap: tunnel.VXLAN, Family: pool.FamilyOf(h.Addr)})
				book = append(book, ipam.Booking{Addr: h.Addr, Handle: h.Handle, Type: h.Type, Owner: owner, Replaces: h.Seq})
			}
		}
		if book == nil {
			return err
		}
		return errors.Join(c.Book(ctx, w.Node, book)...)
	})
	return w.reportIfChanged(book != nil, err, "gave the addresses of Flannel's links to the node agent")
}

// removeFlannelRoutes removes the routes that HandOver has left: direct ones, and those of Flannel's second link. All
// nodes must have been handed over.
func (w *taskRun) removeFlannelRoutes(ctx context.Context) error {
	return runSteps(ctx, w.checkMoved, w.kernelStep(func(k *kernel.Kernel) error {
		n, err := k.RemoveReplacedRoutes(w.Task.Flannel.Networks)
		return w.reportIfChanged(n > 0, err, fmt.Sprintf("removed routes of Flannel: %d", n))
	}))
}

// removeOldAllocator removes Flannel's routes, links and rules, the leases of ended sandboxes, and the old network
// configuration. Last it rewrites Allod's network configuration, which makes the node Finished. The old programs
// and the files of running sandboxes stay, because some runtimes send a DEL with the configuration of the ADD
// (case X16). host-local stays closed.
func (w *taskRun) removeOldAllocator(ctx context.Context) error {
	steps := []func(context.Context) error{w.checkMoved, w.moveToAllod}
	if w.Task.Flannel != nil {
		removeSubnetFile := func(context.Context) error { return w.removeFile(w.plugin.SubnetFile) }
		steps = append(steps, w.removeFlannelRoutes, w.kernelStep(w.removeLinks), w.removeRules, removeSubnetFile)
	}
	if err := runSteps(ctx, steps...); err != nil {
		return err
	}
	f, err := w.readFacts(ctx)
	if err != nil {
		return err
	}
	if f.Compare().Guessed > 0 {
		return problem.Errorf("the runtime does not know the owner of a recorded address; %s", WaitForOwners)
	}
	_, ended := f.ToHostLocal()
	if err := w.removeLeases(f, ended); err != nil {
		return err
	}
	if err := w.removeFile(w.oldPath); err != nil {
		return err
	}
	list, err := w.readMovedConf()
	if err != nil {
		return err
	}
	i, settings := list.IPAM(install.Plugin)
	delete(settings, "readyFile")
	if w.ReadyFile != "" && w.Task.Flannel != nil { // the agent builds the node's network
		settings["readyFile"] = w.ReadyFile
	}
	if w.hasSharedPools() { // the pools become automatic, and may be split (case X8)
		delete(settings, "ipv4Pools")
		delete(settings, "ipv6Pools")
	}
	return w.writeFile(w.movedPath, list.WithIPAM(i, settings).Text())
}

func (w *taskRun) removeLinks(k *kernel.Kernel) error {
	for _, name := range w.Task.Flannel.Links() {
		existed, err := k.RemoveForeignLink(name)
		if err := w.reportIfChanged(existed, err, "removed link "+name); err != nil {
			return err
		}
	}
	return nil
}

// flannelChains are Flannel's chains of iptables, each with the rule that jumps to it.
var flannelChains = []struct{ table, name, from, comment string }{
	{"nat", flannelnode.NATChain, "POSTROUTING", "flanneld masq"},
	{"filter", "FLANNEL-FWD", "FORWARD", "flanneld forward"},
}

// removeRules removes Flannel's rules from all three firewalls (case X2). Only the host's own program
// can write iptables-legacy.
func (w *taskRun) removeRules(ctx context.Context) error {
	existed, err := kernel.RemoveForeignRules([]string{flannelnode.Table4, flannelnode.Table6}, []string{flannelChains[0].name, flannelChains[1].name})
	if err := w.reportIfChanged(existed, err, "removed Flannel's rules from nftables"); err != nil {
		return err
	}
	for family, iptables := range map[pool.Family]string{pool.V4: "iptables", pool.V6: "ip6tables"} {
		for _, c := range flannelChains {
			if !kernel.LegacyHasChain(family, c.table, c.name) {
				continue
			}
			program := iptables + "-legacy"
			if _, err := exec.LookPath(program); err != nil {
				program = iptables // of a host without iptables-nft
			}
			var out []byte
			for _, args := range [][]string{{"-D", c.from, "-m", "comment", "--comment", c.comment, "-j", c.name}, {"-F", c.name}, {"-X", c.name}} {
				// Only the last result counts: an earlier task may have made the first change.
				out, err = exec.CommandContext(ctx, program, append([]string{"-w", "-t", c.table}, args...)...).CombinedOutput()
			}
			if err != nil {
				return fmt.Errorf("remove chain %s with %s: %w: %s; remove the chain from table %s of %s-legacy yourself, or restart the node",
					c.name, program, err, strings.TrimSpace(string(out)), c.table, iptables)
			}
			if err := w.Did("removed chain " + c.name + " with " + program); err != nil {
				return err
			}
		}
	}
	return nil
}

// kernelStep returns a step that opens the kernel and calls change. The step fails in a task without Flannel.
func (w *taskRun) kernelStep(change func(*kernel.Kernel) error) func(context.Context) error {
	return func(context.Context) error {
		if w.Task.Flannel == nil {
			return fmt.Errorf("the action %s needs the facts of Flannel", w.Action)
		}
		k, err := kernel.Open(kernel.SysctlDir)
		if err != nil {
			return err
		}
		defer k.Close()
		return change(k)
	}
}

// reportIfChanged takes the results of a change. It returns err, or else reports text if something has changed.
func (w *taskRun) reportIfChanged(changed bool, err error, text string) error {
	if err != nil || !changed {
		return err
	}
	return w.Did(text)
}
