// SPDX-License-Identifier: Apache-2.0

package ipam_test

import (
	"context"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
)

func init() {
	ipam.CollectOnce = func(ctx context.Context, c ipam.Cluster) error {
		facts := clusterFacts(c)
		return gc.NewRunner(gc.Options{
			Store: c.Store, Client: c.Collector, Clock: c.Clock, Owners: facts, Live: liveFacts{facts},
		}).Once(ctx, c.Wait)
	}
}

// clusterFacts tells the collector of the pods and nodes of a test.
type clusterFacts ipam.Cluster

func (f clusterFacts) Node(name string) owner.Presence { return present(!f.NodeGone(name)) }

func (f clusterFacts) Owners(of ...owner.Holder) []owner.Presence {
	return gc.Each(of, func(h owner.Holder) owner.Presence { return present(f.Alive(h.Owner)) })
}

func present(is bool) owner.Presence {
	if is {
		return owner.Present
	}
	return owner.Absent
}

type liveFacts struct{ clusterFacts }

func (f liveFacts) Node(_ context.Context, name string) (owner.Presence, error) {
	return f.clusterFacts.Node(name), nil
}

func (f liveFacts) Owner(_ context.Context, h owner.Holder) (owner.Presence, error) {
	return f.Owners(h)[0], nil
}
