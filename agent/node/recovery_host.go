// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/agent/monitoring"
	"github.com/allod/allod/agent/node/recovery"
	"github.com/allod/allod/agent/node/report"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/storecache"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// recoveryHost is the Agent as package recovery sees it.
type recoveryHost struct{ *Agent }

// newRecovery returns the recovery of the node. a.backend must be set.
func (a *Agent) newRecovery(store *datastore.Spaces) *recovery.Coordinator {
	host := recoveryHost{a}
	return recovery.New(recovery.Agent{
		Node: a.settings.Name, Store: store, Host: host, Cluster: a.cluster.live, Requests: host, Spaces: a.spaces,
		Sources: inuse.NodeSources{
			Name: a.settings.Name, API: a.cfg, ServesDevices: a.settings.DRANETSocket != "", ReadUID: a.readNodeUID,
			LinkAddresses: a.machine.tunnelAddresses, ListAllPools: a.spaces.ListAllPools, OpenSpace: func(name string) { a.spaces.open(name) },
		},
		Networks: &inuse.Networks{ReadConfig: a.cluster.live.NetworkConfig, ReadPodNetwork: a.readPodNetwork}, Ledger: a.backend.ledger,
		MayHaveLink: a.mayHaveForgottenLink,
		Report:      func(r monitoring.Adoption) { a.metrics.Adopt(r, 1) },
	})
}

// readPodNetwork returns the network of the pods' first interface. Without a readable configuration it goes by the settings.
func (a *Agent) readPodNetwork() podnetwork.Network {
	conf, _ := install.Dirs{ConfDir: a.settings.ConfDir}.ReadPodConf() // the NodeReport has the error
	if n := podnetwork.Parse(report.RenderConfig(conf.Text)); n.IPAM == podnetwork.Allod || n.IPAM == podnetwork.Other {
		return n
	}
	return inuse.AssumePodNetwork(a.settings.Network.WithoutPodNetwork)
}

func (a recoveryHost) WaitSynced(ctx context.Context, cache *storecache.Store) error {
	if err := cache.WaitSynced(ctx); err != nil {
		if errors.Is(err, context.DeadlineExceeded) {
			err = errors.New("the API server has not answered yet")
		}
		return fmt.Errorf("read pools, block affinities and this node's blocks: %w", cmp.Or(a.permissions.State(), err))
	}
	if err := a.cluster.WaitSynced(ctx); err != nil {
		return fmt.Errorf("read this node's pods: %w", err)
	}
	if _, err := a.cluster.Node(ctx, a.settings.Name); err != nil {
		return fmt.Errorf("%w; is node-name the name of this node's Node object?", err)
	}
	return nil
}

func (a recoveryHost) Pods() []kube.PodState { return a.cluster.Pods() }

func (a recoveryHost) SelectPods(matches func(kube.PodState) bool) []kube.PodState {
	return a.cluster.SelectPods(matches)
}

func (a recoveryHost) NamespaceLabels(ctx context.Context, name string) map[string]string {
	namespace, err := a.cluster.Namespace(ctx, name)
	if err != nil {
		return nil
	}
	return namespace.Labels
}

// PodNetwork returns the name of the network that the runtime passes in the DEL of a pod's first interface, or
// else the default name. It returns "" if host-local still serves that network, because the node has not been
// migrated yet.
func (a recoveryHost) PodNetwork() string {
	host := install.Dirs{ConfDir: a.settings.ConfDir}
	name, err := host.PodNetwork()
	if err != nil {
		a.log.Warn("the name of the pods' network cannot be read; "+ipam.DefaultNetwork+" is assumed", "err", err)
	}
	confs, _ := host.Confs() // PodNetwork has returned the same error
	i := slices.IndexFunc(confs, func(c install.Conf) bool { return !c.Multus })
	usesHostLocal := i >= 0 && confs[i].HostLocal
	if name == "" && usesHostLocal {
		return ""
	}
	return cmp.Or(name, ipam.DefaultNetwork)
}

func (a recoveryHost) ListSandboxes(ctx context.Context) (map[string]sweep.Sandbox, error) {
	if a.sweeper == nil {
		return nil, sweep.ErrNoSocket
	}
	return a.sweeper.Sandboxes(ctx)
}

func (a recoveryHost) LockHost(ctx context.Context) (leave func(), err error) { return a.lockHost(ctx) }

func (a recoveryHost) TakeTurn(ctx context.Context, k agentapi.Attachment) (leave func(), err error) {
	return a.backend.turns.take(ctx, k)
}

func (a recoveryHost) IsDelQueued(k agentapi.Attachment) (bool, error) { return a.queue.Has(k) }

func (a recoveryHost) IsInFlight(k block.Attachment) bool { return a.isInFlight(k) }

func (a recoveryHost) HurrySweep() { a.hurrySweep() }

func (a recoveryHost) HadDel(o block.Owner) bool { return a.backend.dels.hadDel(o) }

func (a recoveryHost) DoubtDels() { a.backend.dels.markAllUncertain() }

func (a recoveryHost) WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return a.pace.WithTimeout(ctx, d)
}
