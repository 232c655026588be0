// SPDX-License-Identifier: Apache-2.0

package hostcheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/report"
	"github.com/allod/allod/internal/plaintext"
)

// settleTime is how long the link of a pod must be incomplete before the agent acts. ptp fails if it finds the gateway
// on a link that it is still setting up.
const settleTime = 5 * time.Second

// HostSide is what ptp sets up on the node for one address of a pod: a route to the pod's veth, and the gateway on it.
type HostSide struct {
	Link    int // its index
	Gateway netip.Addr
}

// RoutedLink is the link to which an address has a route of its own.
type RoutedLink struct {
	Index    int
	Gateways []netip.Addr // its single addresses in the family
	// IsUsable says that the link is up. For IPv6 it also needs a link-local address, or the node cannot ask for the pod's
	// MAC address when it forwards a packet.
	IsUsable bool
}

// Links is the kernel, as PodLinks needs it.
type Links interface {
	// ReadRoutedLinks returns the link of each of these addresses that has one.
	ReadRoutedLinks(addrs []netip.Addr) (map[netip.Addr]RoutedLink, error)
	// FindVeths returns the links behind which a network namespace has each of these addresses.
	FindVeths(addrs []netip.Addr) (map[netip.Addr][]int, error)
	HasLink(index int) bool
	// SetUp adds what the host side of an address lacks.
	SetUp(netip.Addr, HostSide) error
}

// PodLinks checks the node's side of the pods' links, and repairs it on the default network. It needs no event of
// the kernel, which sends none when an IPv4 route goes with its link's last address.
type PodLinks struct {
	NodeView
	Kernel Links
	Booted time.Time // see BootTime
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
	known           HostSide // from the last time at which it had a route and a gateway; zero if there was none
	incompleteSince time.Time
}

// after returns the history after a look at the link. The gateway of a link never changes, so another address is no substitute.
func (h linkHistory) after(link RoutedLink, now time.Time) linkHistory {
	if link.Index != h.known.Link && len(link.Gateways) > 0 {
		h.known = HostSide{link.Index, link.Gateways[0]}
	}
	if link.IsUsable && slices.Contains(link.Gateways, h.known.Gateway) {
		h.incompleteSince = time.Time{}
	} else if h.incompleteSince.IsZero() {
		h.incompleteSince = now
	}
	return h
}

// brokenLink is an address of a running pod whose host side has been incomplete for settleTime.
type brokenLink struct {
	addr      netip.Addr
	pod       kube.PodState
	isDefault bool // the address is on the default network, and ptp has set that up
	known     HostSide
	record    Record
}

// Check returns an error for the pods that are cut off, and that the agent cannot or may not connect again.
func (c *PodLinks) Check(ctx context.Context) error {
	broken, err := c.findBroken(ctx, time.Now())
	if err != nil {
		return fmt.Errorf("%w: %w", report.ErrNoEvidence, err)
	}
	if len(broken) == 0 {
		return nil
	}
	var addrs []netip.Addr
	for _, b := range broken {
		addrs = append(addrs, b.addr)
	}
	veths, err := c.Kernel.FindVeths(addrs)
	if err != nil {
		return fmt.Errorf("%w: %w", report.ErrNoEvidence, err)
	}
	var cutOff, pods []string
	for _, b := range broken {
		if err := c.repair(ctx, b, c.chooseVeth(b, veths[b.addr])); err != nil {
			cutOff = append(cutOff, fmt.Sprintf("%s (%s: %v)", nameOf(b.pod), b.addr, err))
			pods = append(pods, nameOf(b.pod))
		}
	}
	if len(cutOff) == 0 {
		return nil
	}
	slices.Sort(cutOff)
	slices.Sort(pods)
	return &report.PodsError{
		Text: "pods are cut off: " + plaintext.FirstFew(cutOff) + ". Delete them, and keep NetworkManager and systemd-networkd from managing the veth links",
		Pods: slices.Compact(pods),
	}
}

// findBroken compares the kernel with the addresses of the running pods, and updates the history. Only ptp is known to
// give each pod a route and a gateway, so on other networks an address counts only if it has had both.
func (c *PodLinks) findBroken(ctx context.Context, now time.Time) (broken []brokenLink, err error) {
	pods := slices.DeleteFunc(c.Pods(), func(p kube.PodState) bool { return !mayRun(p) })
	links, err := c.Kernel.ReadRoutedLinks(kube.ListAllReported(pods))
	if err != nil {
		return nil, err
	}
	network := c.Network()
	before := c.history
	c.history = make(map[podAddress]linkHistory, len(before))
	for _, p := range pods {
		for _, addr := range p.ListReported() {
			key := podAddress{addr, p.UID}
			h := before[key].after(links[addr], now)
			isDefault := network.IsServed() && network.Plugin == "ptp" && slices.Contains(p.IPs, addr)
			if !isDefault && h.known == (HostSide{}) {
				continue
			}
			c.history[key] = h
			if h.incompleteSince.IsZero() || now.Sub(h.incompleteSince) < settleTime {
				continue
			}
			record, isRecorded := c.findSandbox(ctx, p, addr)
			isMigrating := record.Type.Migrates() && record.Alternate.HasPod() // the routes of such a VM stay as they are
			if isRecorded && !isMigrating {
				broken = append(broken, brokenLink{addr, p, isDefault && record.Active.Network == network.Name, h.known, record})
			}
		}
	}
	return broken, nil
}

// chooseVeth returns the link of a pod, or 0 if it has none or that is in doubt. Another pod can have the same address on
// a further interface, so the links of other addresses are no candidates.
func (c *PodLinks) chooseVeth(b brokenLink, candidates []int) int {
	if b.known.Link != 0 && c.Kernel.HasLink(b.known.Link) {
		return b.known.Link
	}
	candidates = slices.DeleteFunc(slices.Clone(candidates), func(link int) bool {
		for other, h := range c.history {
			if h.known.Link == link && other.podUID != b.pod.UID {
				return true
			}
		}
		return false
	})
	if len(candidates) != 1 {
		return 0
	}
	return candidates[0]
}

// repair sets up the host side of an address again, or returns why the pod stays cut off. veth is 0 if none leads to it.
func (c *PodLinks) repair(ctx context.Context, b brokenLink, veth int) error {
	isKnown := b.known != HostSide{}
	gateway := cmp.Or(b.known.Gateway, b.record.Gateway) // The pod keeps its gateway when that of its pool changes.
	switch {
	case !isKnown && !b.isDefault: // The pod is older than its node's network.
		return nil
	case !isKnown && veth == 0 && b.record.Since.Before(c.Booted): // The kubelet is about to replace the sandbox.
		return nil
	case veth == 0:
		return errors.New("its link is gone")
	case !b.isDefault:
		return errors.New("its link is down, or has lost its route or the gateway's address")
	case !gateway.IsValid():
		return errors.New("its link has lost the gateway's address, which its pool may have changed since")
	}
	if err := c.Kernel.SetUp(b.addr, HostSide{veth, gateway}); err != nil {
		return err
	}
	c.Log.WarnContext(ctx, "restored the gateway and the route of a pod, which another program had removed", "addr", b.addr, "namespace", b.pod.Namespace, "pod", b.pod.Name)
	return nil
}
