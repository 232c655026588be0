// SPDX-License-Identifier: Apache-2.0

package hostcheck

import (
	"context"
	"fmt"
	"slices"

	"github.com/allod/allod/agent/internal/listing"
	"github.com/allod/allod/agent/node/report"
	"github.com/allod/allod/ipam/pool"
)

// HostPorts checks that the rules exist which the plugin portmap has written for the pods. It writes them only once.
type HostPorts struct {
	Node
	ReadRules func(pool.Family) (HostPortRules, error)
}

// HostPortRules reports whether a sandbox has a rule for its hostPorts.
type HostPortRules func(containerID string) bool

// Check reads no rule unless a pod has a hostPort.
func (h HostPorts) Check(ctx context.Context) error {
	if n := h.Network(); !n.IsServed() || !n.HasPortmap {
		return nil
	}
	rulesOf := map[pool.Family]HostPortRules{}
	var lacking []string
	for _, p := range h.Pods() {
		if !p.HasHostPorts || !mayRun(p) {
			continue
		}
		// A port with a hostIP has a rule in one family only.
		isRecorded, hasRule := false, false
		for _, addr := range p.IPs {
			record, ok := h.findSandbox(ctx, p, addr)
			if !ok {
				continue
			}
			family := pool.FamilyOf(addr)
			if rulesOf[family] == nil {
				rules, err := h.ReadRules(family)
				if err != nil {
					return fmt.Errorf("%w: %w", report.ErrNoEvidence, err)
				}
				rulesOf[family] = rules
			}
			isRecorded, hasRule = true, hasRule || rulesOf[family](record.Active.ContainerID)
		}
		if isRecorded && !hasRule {
			lacking = append(lacking, nameOf(p))
		}
	}
	if len(lacking) == 0 {
		return nil
	}
	slices.Sort(lacking)
	return fmt.Errorf("hostPorts do not work, because their rules are gone, as after the reload of a firewall. "+
		"Only a new pod gets new rules, so delete these pods: %s", listing.FirstFew(lacking))
}
