// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/pool"
)

// migratedNode plays the API server for a podCIDRCheck.
type migratedNode struct {
	podrequest.ObjectReader
	self      kube.Meta
	podCIDRs  []string
	migration string // the source in the record; "": no migration is under way
	err       error  // of the read of the record
	errSelf   error  // of the read of the Node's metadata
	errNode   error  // of the read of the whole Node
	reads     int
}

func (m *migratedNode) Node(context.Context, string) (kube.Meta, error) { return m.self, m.errSelf }

func (m *migratedNode) guard() *podCIDRCheck {
	return &podCIDRCheck{
		node: "a", objects: m,
		readNode: func(context.Context, string) (*corev1.Node, error) {
			m.reads++
			return &corev1.Node{ObjectMeta: metav1.ObjectMeta{UID: types.UID(m.self.UID)}, Spec: corev1.NodeSpec{PodCIDRs: m.podCIDRs}}, m.errNode
		},
		records: func(context.Context) (map[string]migration.Record, error) {
			m.reads++
			return map[string]migration.Record{m.migration: {Direction: migration.Forward}}, m.err
		},
	}
}

var poolCreated = time.Unix(1000, 0)

func assignedFrom(source, cidr, addr string) ipam.Assignment {
	spec := pool.Spec{CIDR: netip.MustParsePrefix(cidr), AssignmentMode: pool.Manual}
	return ipam.Assignment{Addr: netip.MustParseAddr(addr), Pool: pool.Pool{Name: migration.PoolName(source, spec.CIDR), Spec: spec, Created: poolCreated}}
}

func TestMigratedNodeStaysInItsPodCIDRs(t *testing.T) {
	flannel := assignedFrom(migration.Flannel, "10.244.0.0/16", "10.244.1.7")
	hostLocal := assignedFrom(migration.HostLocal, "10.244.1.0/24", "10.244.1.7")
	same, other := []string{"10.244.1.0/24", "fd00:0:0:1::/64"}, []string{"10.244.2.0/24", "fd00:0:0:2::/64"}
	registeredAgain := kube.Meta{Created: poolCreated.Add(time.Hour)}
	for name, tt := range map[string]struct {
		node    migratedNode
		got     ipam.Assignment
		refused bool
	}{
		"the same pod CIDR":             {migratedNode{migration: migration.Flannel, podCIDRs: same}, flannel, false},
		"another pod CIDR":              {migratedNode{migration: migration.Flannel, podCIDRs: other}, flannel, true},
		"no pod CIDR yet":               {migratedNode{migration: migration.Flannel}, flannel, true},
		"another IPv6 pod CIDR":         {migratedNode{migration: migration.Flannel, podCIDRs: other}, assignedFrom(migration.Flannel, "fd00:0:0:1::/64", "fd00:0:0:1::7"), true},
		"no migration":                  {migratedNode{podCIDRs: other}, flannel, false},
		"a migration of another source": {migratedNode{migration: migration.Whereabouts, podCIDRs: other}, flannel, false},
		"an unreadable record":          {migratedNode{podCIDRs: other, err: errors.New("timeout")}, flannel, true},
		"unreadable metadata":           {migratedNode{migration: migration.HostLocal, errSelf: errors.New("timeout")}, hostLocal, true},
		"unreadable pod CIDRs":          {migratedNode{migration: migration.HostLocal, self: registeredAgain, errNode: errors.New("timeout")}, hostLocal, true},
		"the pool serves all nodes":     {migratedNode{migration: migration.Flannel}, with(flannel, func(a *ipam.Assignment) { a.Pool.Spec.AssignmentMode = pool.Automatic }), false},
		"a pool of another network":     {migratedNode{migration: migration.Flannel, podCIDRs: other}, assignedFrom("storage", "10.9.0.0/24", "10.9.0.7"), false},

		"host-local, another pod CIDR":        {migratedNode{migration: migration.HostLocal, podCIDRs: other, self: registeredAgain}, hostLocal, true},
		"host-local, the same pod CIDR":       {migratedNode{migration: migration.HostLocal, podCIDRs: same, self: registeredAgain}, hostLocal, false},
		"host-local, no pod CIDRs":            {migratedNode{migration: migration.HostLocal, self: registeredAgain}, hostLocal, false},
		"host-local never used the pod CIDRs": {migratedNode{migration: migration.HostLocal, podCIDRs: other}, hostLocal, false},
	} {
		t.Run(name, func(t *testing.T) {
			if err := tt.node.guard().checkAddress(t.Context(), tt.got); (err != nil) != tt.refused {
				t.Errorf("got %v, want refused: %t", err, tt.refused)
			}
		})
	}
}

func TestPodCIDRsAreReadOnceForEachRegistration(t *testing.T) {
	n := &migratedNode{migration: migration.Flannel, podCIDRs: []string{"10.244.1.0/24"}, self: kube.Meta{UID: "first"}}
	g, got := n.guard(), assignedFrom(migration.Flannel, "10.244.0.0/16", "10.244.1.7")
	if err := errors.Join(g.checkAddress(t.Context(), got), g.checkAddress(t.Context(), got)); err != nil || n.reads != 1 {
		t.Errorf("two ADDs: %v, %d reads, want 1", err, n.reads)
	}
	n.self.UID, n.podCIDRs = "second", []string{"10.244.2.0/24"}
	if g.checkAddress(t.Context(), got) == nil {
		t.Error("the running agent still uses the former pod CIDR: breaks INV-1")
	}
	n.self.UID, n.podCIDRs = "third", nil
	_ = g.checkAddress(t.Context(), got)
	n.podCIDRs = []string{"10.244.1.0/24"}
	if err := g.checkAddress(t.Context(), got); err != nil {
		t.Errorf("the pod CIDR was set after the first ADD: %v", err)
	}
}
