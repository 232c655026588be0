// SPDX-License-Identifier: Apache-2.0

package hostcheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/agent/internal/listing"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/report"
)

// settleTime is how long the link of a pod must be incomplete before the agent acts. ptp fails if it finds the gateway
// on a link that it is still setting up.
const settleTime = 5 * time.Second

// HostSide is what ptp sets up on the node for one address of a pod: a route to the pod's veth, and the gateway on it.
type HostSide struct {
	Link    int        // the index of the link to which the address is routed; 0 if it has no route
	Gateway netip.Addr // invalid if the link has no address of the family
}

// Links is the kernel, as PodLinks needs it.
type Links interface {
	// ReadHostSides returns the host side of each of these addresses that has a route of its own.
	ReadHostSides(addrs []netip.Addr) (map[netip.Addr]HostSide, error)
	// FindVeths returns the link that leads to each of these addresses, unless there is none, or it is in doubt.
	FindVeths(addrs []netip.Addr) (map[netip.Addr]int, error)
	// SetUp adds what the host side of an address lacks.
	SetUp(netip.Addr, HostSide) error
}

// PodLinks checks the node's side of the pods' links, and repairs it on the default network. It needs no event of
// the kernel, which sends none when an IPv4 route goes with its link's last address.
type PodLinks struct {
	Node
	Kernel Links
	Log    *slog.Logger

	history map[podAddress]linkHistory
}

// podAddress is an address that a pod reports.
type podAddress struct {
	addr   netip.Addr
	podUID string
}

// linkHistory is what earlier checks have seen of an address.
type linkHistory struct {
	complete        HostSide // the last complete one; zero if there was none
	incompleteSince time.Time
}

// brokenLink is an address of a running pod whose host side has been incomplete for settleTime.
type brokenLink struct {
	addr      netip.Addr
	pod       kube.PodState
	isDefault bool // the address is on the default network, and ptp has set that up
	was, is   HostSide
}

// Check returns an error for the pods that are cut off, and that the agent cannot or may not connect again.
func (c *PodLinks) Check(ctx context.Context) error {
	broken, err := c.findBroken(time.Now())
	if err != nil {
		return fmt.Errorf("%w: %w", report.ErrNoEvidence, err)
	}
	records := map[netip.Addr]Record{}
	broken = slices.DeleteFunc(broken, func(b brokenLink) bool {
		record, ok := c.findSandbox(ctx, b.pod, b.addr)
		if !ok || (record.Type.Migrates() && record.Alternate.HasPod()) { // the routes of a migrating VM stay as they are
			return true
		}
		records[b.addr] = record
		return false
	})
	if len(broken) == 0 {
		return nil
	}
	veths, err := c.Kernel.FindVeths(slices.Collect(maps.Keys(records)))
	if err != nil {
		return fmt.Errorf("%w: %w", report.ErrNoEvidence, err)
	}
	var cutOff []string
	for _, b := range broken {
		if err := c.repair(ctx, b, veths[b.addr], records[b.addr]); err != nil {
			cutOff = append(cutOff, fmt.Sprintf("%s (%s: %v)", nameOf(b.pod), b.addr, err))
		}
	}
	if len(cutOff) == 0 {
		return nil
	}
	slices.Sort(cutOff)
	return fmt.Errorf("pods are cut off: %s. Delete them, and keep NetworkManager and systemd-networkd from managing the veth links", listing.FirstFew(cutOff))
}

// findBroken compares the kernel with the addresses of the running pods, and updates the history. Only ptp is known to
// give each pod a route and a gateway, so on other networks an address counts only if it has had both.
func (c *PodLinks) findBroken(now time.Time) (broken []brokenLink, err error) {
	pods := slices.DeleteFunc(c.Pods(), func(p kube.PodState) bool { return !mayRun(p) })
	sides, err := c.Kernel.ReadHostSides(kube.ListAllReported(pods))
	if err != nil {
		return nil, err
	}
	network := c.Network()
	before := c.history
	c.history = make(map[podAddress]linkHistory, len(before))
	for _, p := range pods {
		for _, addr := range p.ListReported() {
			key, side := podAddress{addr, p.UID}, sides[addr]
			h := before[key]
			isDefault := network.IsServed() && network.Plugin == "ptp" && slices.Contains(p.IPs, addr)
			switch {
			case side.Gateway.IsValid():
				h = linkHistory{complete: side}
			case !isDefault && h.complete == HostSide{}:
				continue
			case h.incompleteSince.IsZero():
				h.incompleteSince = now
			case now.Sub(h.incompleteSince) >= settleTime:
				broken = append(broken, brokenLink{addr, p, isDefault, h.complete, side})
			}
			c.history[key] = h
		}
	}
	return broken, nil
}

// repair sets up the host side of an address again, or returns why the pod stays cut off. veth is 0 if none leads to it.
func (c *PodLinks) repair(ctx context.Context, b brokenLink, veth int, record Record) error {
	wasComplete := b.was != HostSide{}
	isOfDefaultNetwork := b.isDefault && record.Active.Network == c.Network().Name
	switch {
	case !wasComplete && (veth == 0 || !isOfDefaultNetwork): // The node may have booted, or the pod be older than its network.
		return nil
	case veth == 0:
		return errors.New("its link is gone")
	case !isOfDefaultNetwork && b.is.Link == 0:
		return errors.New("the node has lost the route to it")
	case !isOfDefaultNetwork:
		return errors.New("its link has lost the gateway's address")
	}
	// The pod keeps its gateway when that of its pool changes.
	if err := c.Kernel.SetUp(b.addr, HostSide{Link: veth, Gateway: cmp.Or(b.was.Gateway, record.Gateway)}); err != nil {
		return err
	}
	c.Log.WarnContext(ctx, "restored the gateway and the route of a pod, which another program had removed", "addr", b.addr, "namespace", b.pod.Namespace, "pod", b.pod.Name)
	return nil
}
