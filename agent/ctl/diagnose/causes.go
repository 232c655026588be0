// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"slices"

	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/ipam/pool"
)

// Effect is a set of things that a cause stops on a node.
type Effect = catalog.Effect

// The effects.
const (
	NewPods    = catalog.NewPods
	Traffic    = catalog.Traffic
	ClusterIPs = catalog.ClusterIPs
)

// Stops reports whether the finding has one of the effects on a node.
func (f Finding) Stops(node string, e Effect) bool { return f.stopped[node]&e != 0 }

func (f *Finding) stop(node string, e Effect) {
	if f.stopped == nil {
		f.stopped = map[string]Effect{}
	}
	f.stopped[node] |= e
}

// affect adds nodes to those that the finding affects.
func (f *Finding) affect(nodes ...string) {
	f.Nodes = slices.Compact(slices.Sorted(slices.Values(slices.Concat(f.Nodes, nodes))))
}

// causes are the parts that were judged before a rule. The rule asks them whether what it sees is only a consequence.
// If so, it adds a line to the evidence of the cause, and no finding with advice of its own.
type causes []*Part

// find returns the first finding that matches, or nil. An ordinary operation counts only if no fault matches.
func (c causes) find(matches func(*Finding) bool) (cause *Finding) {
	for _, p := range c {
		for _, f := range p.findings {
			if (cause == nil || (cause.State == Note && f.State != Note)) && matches(f) {
				cause = f
			}
		}
	}
	return cause
}

// ofNode returns the finding that has one of the effects on a node, or nil.
func (c causes) ofNode(node string, e Effect) *Finding {
	return c.find(func(f *Finding) bool { return f.Stops(node, e) })
}

// ofPool returns the finding because of which no pod gets an IP from a pool, or nil.
func (c causes) ofPool(name string) *Finding {
	return c.find(func(f *Finding) bool { return f.effects&NewPods != 0 && slices.Contains(f.Pools, name) })
}

// ofSkipped returns the failure because of which a request cannot use one of its pools, or nil.
func (c causes) ofSkipped(chosen pool.Selection) *Finding {
	return c.find(func(f *Finding) bool {
		isOfSkipped := slices.ContainsFunc(chosen.Skipped, func(s pool.Skipped) bool { return slices.Contains(f.Pools, s.Pool) })
		return isOfSkipped && f.effects&NewPods != 0 && f.State == Failed && !f.isAboutFullness()
	})
}

func (f Finding) isAboutFullness() bool { return f.Code == "PoolFull" || f.Code == "RangeFull" }

// withCode returns the finding with a code, or nil.
func (c causes) withCode(code string) *Finding {
	return c.find(func(f *Finding) bool { return f.Code == code })
}

// explain lists a consequence under its cause. p is the part in which it shows, and takes the state of the cause.
func (p *Part) explain(cause *Finding, consequence string) {
	cause.Evidence = append(cause.Evidence, consequence)
	p.worsen(cause.State)
}
