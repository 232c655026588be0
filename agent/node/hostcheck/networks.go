// SPDX-License-Identifier: Apache-2.0

package hostcheck

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/hostlink"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/report"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// The limits of a NodeReport.
const maxNetworks, maxSubnets, maxRouters, maxName = 64, 8, 8, 253

// Networks describes the node's secondary networks, and checks their links. It is not safe for concurrent use.
type Networks struct {
	Entries     func(matches func(ledger.Entry) bool) []ledger.Entry
	Pods        func() []kube.PodState
	Pools       func(context.Context) ([]pool.Pool, error) // of all address spaces, from memory
	FindIndex   func(name string) int
	ReadState   func(index int) hostlink.State
	ListSubnets func(index int) []netip.Prefix
	// ListBridgesWithUplink returns their names by index.
	ListBridgesWithUplink func() (map[int]string, error)

	last    []v1alpha1.NetworkReport
	uplinks map[int]string // nil if unknown
}

// List returns the networks as of the last Check, those with a problem first.
func (c *Networks) List() []v1alpha1.NetworkReport { return c.last }

// DescribeBridges returns the bridges as of the last Check. It returns nil if they are unknown, or too many for a report.
func (c *Networks) DescribeBridges() *v1alpha1.BridgeReport {
	if c.uplinks == nil || len(c.uplinks) > v1alpha1.MaxBridges {
		return nil
	}
	return &v1alpha1.BridgeReport{WithUplink: slices.Sorted(maps.Values(c.uplinks))}
}

// isChecked is true on a secondary network, and on a pod network that is attached to a card of the host.
func isChecked(e ledger.Entry) bool {
	isOnCard := e.Wiring.Link != "" && e.Wiring.Plugin != "bridge"
	return !e.IsGuess && (e.IsOnSecondaryNetwork() || isOnCard)
}

// Check returns an error if the link of a running pod does not work.
func (c *Networks) Check(ctx context.Context) error {
	c.uplinks, _ = c.ListBridgesWithUplink() // After an error they are unknown until the next check.
	entries := c.Entries(isChecked)
	if len(entries) == 0 {
		c.last = nil
		return nil
	}
	pools, err := c.Pools(ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", report.ErrNoEvidence, err)
	}
	if c.last = c.describe(entries, pools); len(c.last) == 0 || len(c.last[0].CutOff) == 0 {
		return nil
	}
	n := c.last[0]
	return fmt.Errorf("pods are cut off from network %s by its link %s (%s). %s", n.Name, n.Link, n.LinkState, `"kubectl allod status" names them`)
}

func (c *Networks) describe(entries []ledger.Entry, pools []pool.Pool) (all []v1alpha1.NetworkReport) {
	type key struct {
		network string
		ledger.Wiring
	}
	pods, groups := c.Pods(), map[key][]ledger.Entry{}
	for _, e := range entries {
		if slices.ContainsFunc(pods, func(p kube.PodState) bool { return p.Is(e.PodUID) && p.IsAlive() }) {
			k := key{e.Network, e.Wiring}
			groups[k] = append(groups[k], e)
		}
	}
	for k, group := range groups {
		n := v1alpha1.NetworkReport{
			Name: plaintext.Shorten(k.network, maxName), Plugin: plaintext.Shorten(k.Plugin, maxName), Link: plaintext.Shorten(k.Link, maxName),
			LinkState: c.judgeLink(k.Wiring), Pools: listPools(group, pools), Segment: k.IsSegment, Routers: listRouters(group),
		}
		if n.LinkState != "" && n.LinkState != nodecheck.LinkUp {
			n.CutOff = listPods(group)
		}
		if n.LinkState == nodecheck.LinkUp {
			subnets := c.ListSubnets(k.LinkIndex)
			for _, subnet := range subnets[:min(len(subnets), maxSubnets)] {
				n.LinkAddresses = append(n.LinkAddresses, subnet.String())
			}
			n.Isolated = len(subnets) == 0 && k.Plugin == "bridge" && c.uplinks != nil && c.uplinks[k.LinkIndex] == ""
		}
		all = append(all, n)
	}
	slices.SortFunc(all, func(x, y v1alpha1.NetworkReport) int {
		return cmp.Or(len(y.CutOff)-len(x.CutOff), cmp.Compare(fmt.Sprint(x), fmt.Sprint(y)))
	})
	return all[:min(len(all), maxNetworks)]
}

func (c *Networks) judgeLink(w ledger.Wiring) string {
	if w.LinkIndex == 0 {
		return ""
	}
	switch state := c.ReadState(w.LinkIndex); {
	case state == hostlink.Unknown:
		return ""
	case state == hostlink.Up:
		return nodecheck.LinkUp
	case state == hostlink.Down:
		return catalog.LinkDown
	case c.FindIndex(w.Link) == 0:
		return catalog.LinkMissing
	}
	return catalog.LinkRecreated
}

func listPods(entries []ledger.Entry) (names []string) {
	for _, e := range entries {
		names = append(names, e.Namespace+"/"+e.Pod)
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	return names[:min(len(names), nodecheck.MaxPods)]
}

func listRouters(entries []ledger.Entry) (routers []string) {
	for _, e := range entries {
		for _, router := range e.Routers {
			routers = append(routers, router.WithZone("").String())
		}
	}
	routers = slices.Compact(slices.Sorted(slices.Values(routers)))
	return routers[:min(len(routers), maxRouters)]
}

func listPools(entries []ledger.Entry, pools []pool.Pool) (names []string) {
	for _, p := range pools {
		isInPool := func(a ledger.Address) bool { return p.Spec.CIDR.Contains(a.Addr) }
		if slices.ContainsFunc(entries, func(e ledger.Entry) bool {
			return e.Space == p.Spec.AddressSpace && slices.ContainsFunc(e.Addresses, isInPool)
		}) {
			names = append(names, p.Name)
		}
	}
	return slices.Sorted(slices.Values(names))
}
