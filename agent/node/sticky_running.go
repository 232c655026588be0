// SPDX-License-Identifier: Apache-2.0

package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// keepEvery is the time between two looks at the annotations of running pods. A look costs no call.
const keepEvery = 2 * time.Second

// keepRunning makes the ordinary addresses of running pods sticky if the pods ask for it, until ctx ends. So
// a pod keeps the address that it had when it was annotated, or when the store was restored.
func (a *Agent) keepRunning(ctx context.Context) error {
	sometimes := rate.Sometimes{Interval: time.Minute}
	for {
		select {
		case <-time.After(keepEvery):
		case <-ctx.Done():
			return nil
		}
		if err := a.keepAll(ctx); err != nil && ctx.Err() == nil {
			sometimes.Do(func() {
				a.log.WarnContext(ctx, "a sticky pod would lose an address at its next restart; the agent tries again", "err", err)
			})
		}
	}
}

func (a *Agent) keepAll(ctx context.Context) error {
	pods := slices.DeleteFunc(a.facts.Pods(), func(p kube.PodState) bool { return !alive(p) || unstable(p.Name, p.Meta) != "" })
	if len(pods) == 0 || a.backend.ready.isShut() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, addTimeout)
	defer cancel()
	leave, err := a.join(ctx)
	if err != nil {
		return err
	}
	defer leave()
	held, err := a.lib.OwnHoldings(ctx, a.o.Name)
	for _, h := range held {
		i := slices.IndexFunc(pods, func(p kube.PodState) bool { return p.UID == h.Active.PodUID })
		if i >= 0 && h.Type == block.Workload && !a.inFlight(h.Active.Attachment()) {
			err = errors.Join(err, a.keep(ctx, pods[i], h))
		}
	}
	return err
}

// keep makes one address sticky, if its pod asks for it. A claim is left to the next ADD, which alone makes
// sure that no other pod has the claim.
func (a *Agent) keep(ctx context.Context, pod kube.PodState, h ipam.Holding) error {
	ns, err := a.facts.Namespace(ctx, pod.Namespace)
	if err != nil {
		return err
	}
	o := h.Active
	o.IfName = cmp.Or(o.IfName, FirstInterface) // an address from a pod's status has none recorded
	k, faulty := KeepingOf(agentapi.Attachment(o.Attachment()), pod.Name, ns, pod.Meta)
	if faulty != nil || k.Keeper == "" || k.Keeper.IsClaim() {
		return nil //nolint:nilerr // the next ADD reports a faulty annotation
	}
	if tied, err := a.mayBeTied(ctx, h); err != nil || tied && !k.Pinned {
		return err
	}
	o.Keeper, o.Retention = k.Keeper, k.Retention
	_, err = a.lib.SetOwner(ctx, h.Addr, block.OwnerUpdate{Type: new(block.Sticky), Handle: new(o.StickyHandle()), Active: &o},
		block.OwnerPrecondition{Seq: h.Seq, Handle: h.Handle})
	switch {
	case errors.Is(err, ipam.ErrStale):
	case err != nil:
		return fmt.Errorf("pod %s: %w", o.PodName(), err)
	default:
		a.log.InfoContext(ctx, "an address in use is sticky from now on", "addr", h.Addr, "namespace", o.Namespace, "pod", o.Pod)
	}
	return nil
}

// mayBeTied reports whether a setting may tie the address to some nodes. Only an ADD judges that, because it
// can tell the pod's owner. The cache answers.
func (a *Agent) mayBeTied(ctx context.Context, h ipam.Holding) (bool, error) {
	cached := datastore.Query{MayBeStale: true}
	configs, errConfig := a.memory.Store().Config.List(ctx, cached)
	pools, errPools := a.memory.Store().Pools.List(ctx, cached)
	return len(configs) > 0 && configs[0].Value.StrictAffinity || !slices.ContainsFunc(pools, func(e datastore.Entry[string, pool.Pool]) bool {
		return e.Value.Spec.CIDR.Contains(h.Addr) && e.Value.Spec.NodeSelector == ""
	}), errors.Join(errConfig, errPools)
}
