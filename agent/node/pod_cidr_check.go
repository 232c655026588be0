// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"net/netip"
	"slices"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/pool"
)

// podCIDRCheck keeps a migrated node inside its pod CIDRs while a migration is under way. A node that is
// registered again gets other pod CIDRs, and the old allocator may then use the former ones on another
// node (INV-1). The methods are safe for concurrent use.
type podCIDRCheck struct {
	node     string
	objects  podrequest.ObjectReader
	readNode func(ctx context.Context, name string) (*corev1.Node, error)
	records  func(context.Context) (map[string]migration.Record, error)

	last atomic.Pointer[registration]
}

// registration has the pod CIDRs of one Node object. Kubernetes lets nobody change them once they are set.
type registration struct {
	uid      string
	podCIDRs []string
}

// newPodCIDRCheck makes no call.
func newPodCIDRCheck(node string, f podrequest.ObjectReader, readNode func(context.Context, string) (*corev1.Node, error), cfg *rest.Config) *podCIDRCheck {
	return &podCIDRCheck{
		node: node, objects: f, readNode: readNode,
		records: func(ctx context.Context) (map[string]migration.Record, error) {
			return migration.ReadRecords(ctx, cfg)
		},
	}
}

// checkAddress returns an error if the address is outside the node's pod CIDRs, and is from the pool of a
// migration that is still under way. The old allocator may then assign it on another node.
func (g *podCIDRCheck) checkAddress(ctx context.Context, a ipam.Assignment) error {
	source := migrationOf(a.Pool)
	if source == "" {
		return nil
	}
	self, err := g.objects.Node(ctx, g.node)
	if err != nil {
		return err
	}
	// Flannel always uses the pod CIDRs. The ranges of host-local may have nothing to do with them, so there
	// they count only for a node that has some, and that was registered after its pool was made.
	if source == migration.HostLocal && !self.Created.After(a.Pool.Created) {
		return nil
	}
	podCIDRs, err := g.podCIDRs(ctx, self.UID)
	if err != nil {
		return err
	}
	if (source == migration.HostLocal && len(podCIDRs) == 0) || isInAny(a.Addr, podCIDRs) {
		return nil
	}
	records, err := g.records(ctx)
	if err != nil {
		return err
	}
	if _, migrating := records[source]; !migrating {
		return nil
	}
	return problem.Errorf("%s is outside the pod CIDRs %v of node %s, so %s may assign it on another node; drain the node, run %q, and migrate it again",
		a.Addr, podCIDRs, g.node, source, migration.Rollback.Command(source).WithFlag("--node", g.node))
}

// podCIDRs returns the pod CIDRs of the Node with this UID. Once they are set, it answers from memory.
func (g *podCIDRCheck) podCIDRs(ctx context.Context, uid string) ([]string, error) {
	if last := g.last.Load(); last != nil && last.uid == uid && len(last.podCIDRs) > 0 {
		return last.podCIDRs, nil
	}
	n, err := g.readNode(ctx, g.node)
	if err != nil {
		return nil, err
	}
	g.last.Store(&registration{string(n.UID), n.Spec.PodCIDRs})
	return n.Spec.PodCIDRs, nil
}

// migrationOf returns the source whose migration has made p, or "". Such a pool stays Manual for as long as
// the old allocator serves a node.
func migrationOf(p pool.Pool) string {
	for _, source := range []string{migration.Flannel, migration.HostLocal} {
		if p.Spec.AssignmentMode == pool.Manual && migration.SourceOf(p) == source {
			return source
		}
	}
	return ""
}

func isInAny(a netip.Addr, cidrs []string) bool {
	return slices.ContainsFunc(cidrs, func(text string) bool {
		cidr, err := netip.ParsePrefix(text)
		return err == nil && cidr.Contains(a)
	})
}
