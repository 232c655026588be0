// SPDX-License-Identifier: Apache-2.0

package hostcheck

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/agent/health/probe"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/report"
)

// Services checks that a new connection through a ClusterIP works. The agent's own connection to the API server proves
// nothing, because the kernel goes on translating it after the rules for Services are gone.
type Services struct {
	// Target is the Service "kubernetes"; see config.KubernetesService.
	Target  netip.AddrPort
	Connect func(context.Context, netip.AddrPort, time.Duration) probe.Answer
	Pods    func() []kube.PodState

	hasWorked bool
}

// Check returns report.ErrNoEvidence on a node that may have no Services at all.
func (s *Services) Check(ctx context.Context) error {
	if !s.Target.IsValid() {
		return report.ErrNoEvidence
	}
	answer := s.Connect(ctx, s.Target, probe.DefaultPatience)
	if answer == probe.Echoed {
		s.hasWorked = true
		return nil
	}
	if !s.hasWorked && !slices.ContainsFunc(s.Pods(), func(p kube.PodState) bool { return nodecheck.IsKubeProxy(p.Namespace, p.Labels) }) {
		return report.ErrNoEvidence
	}
	return fmt.Errorf(`Services do not work: a new connection to the Service "kubernetes" (%s) %s. The node's rules for Services may be gone, `+
		"as after the reload of a firewall. Restart kube-proxy on the node, or the program that replaces it", s.Target, probe.DescribeConnection(answer))
}
