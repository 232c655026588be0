// SPDX-License-Identifier: Apache-2.0

package hostcheck

import (
	"context"
	"fmt"
	"slices"

	"github.com/allod/allod/agent/node/report"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam/pool"
)

// HostPorts checks that the rules exist which the plugin portmap has written for the pods. It writes them only once.
type HostPorts struct {
	NodeView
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
		for _, addr := range p.IPs {
			isForwarded := (addr.Is4() && p.HasHostPorts4) || (addr.Is6() && p.HasHostPorts6)
			if !isForwarded || !mayRun(p) {
				continue
			}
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
			if !rulesOf[family](record.Active.ContainerID) {
				lacking = append(lacking, nameOf(p))
				break
			}
		}
	}
	if len(lacking) == 0 {
		return nil
	}
	slices.Sort(lacking)
	return &report.PodsError{
		Text: "hostPorts do not work, because their rules are gone, as after the reload of a firewall. " +
			"Only a new pod gets new rules, so delete these pods: " + plaintext.FirstFew(lacking),
		Pods: lacking,
	}
}
