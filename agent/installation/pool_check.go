// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"context"

	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/install"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/ipam/pool"
)

// isNetworkDue reports whether the cluster has a pool for the default network, and otherwise tells the operator.
// Without one Allod may be meant only for a LAN, and its configuration would win over that of a CNI plugin that
// reaches this node later. An error does not stop the installation, because the node agent looks again.
func (r *run) isNetworkDue(ctx context.Context, cfg *rest.Config) bool {
	pools, err := listPools(ctx, cfg)
	if podnetwork.HasPool(pools) {
		return true
	}
	r.isHeldBack = true
	if err != nil {
		r.options.Warn("the pools cannot be read: %v", err)
	}
	r.note("no Automatic pool is known to have a tunnel, NAT or podNetwork: true, so %s is left out. The node agent installs it when such a pool appears; without an agent, run this command again then",
		r.options.Path(install.Conflist))
	return false
}

func listPools(ctx context.Context, cfg *rest.Config) (pools []pool.Pool, err error) {
	store, err := kubestore.New(cfg, kubestore.Options{})
	if err != nil {
		return nil, err
	}
	defer store.Close()
	ctx, cancel := context.WithTimeout(ctx, runtimeTimeout)
	defer cancel()
	entries, err := store.Store().Pools.List(ctx, datastore.Query{})
	for _, e := range entries {
		pools = append(pools, e.Value)
	}
	return pools, err
}
