// SPDX-License-Identifier: Apache-2.0

package podattach

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// ErrStillUsed means that an earlier pod or sandbox may still use a sticky address. The ADD may be repeated.
var ErrStillUsed = errors.New("another pod may still use the address")

// pinAdvice is the advice for a pod that stays on its nodes.
const pinAdvice = `annotate the pod with ` + annotation.PinnedKey + `: "true" (inside its entry, if it has ` + annotation.NetworksKey + `)`

// adoptionWait is the longest time from its creation for which a restored pod waits for its StatefulSet.
const adoptionWait = 5 * time.Minute

// attachSticky serves the ADD of a pod whose addresses have a keeper.
func (a Attacher) attachSticky(ctx context.Context, p podrequest.Request, r ipam.Request) (ipam.Assigned, error) {
	r.Owner.Keeper, r.Owner.Retention = p.Keeping.Keeper, p.Keeping.Retention
	if err := a.checkRecordsRestored(ctx, r.Owner, p.Meta); err != nil {
		return ipam.Assigned{}, err
	}
	r.Sticky = &ipam.Sticky{
		Pinned:       p.Keeping.Pinned,
		MayDisplace:  a.mayDisplace,
		ListSiblings: func(ctx context.Context, addr netip.Addr) ([]string, error) { return a.Pods.ListSiblings(ctx, p, addr) },
		Outside: func(ctx context.Context, in pool.Pool) (string, error) {
			return a.findNodeOutsidePool(ctx, r.Owner, in)
		},
	}
	got, err := a.IPAM.AttachInterface(ctx, r)
	if errors.Is(err, ipam.ErrCannotStay) {
		err = fmt.Errorf("%w; or, if the pod never changes its node or zone, %s", err, pinAdvice)
	}
	return got, err
}

// checkRecordsRestored returns an error while a restore may still bring back the recorded address of a sticky pod.
// Velero restores pods first and without their owner references, then Allod's blocks, and then StatefulSets. So a
// pod that has no controller and no recorded address gets no new address until it is adoptionWait old.
func (a Attacher) checkRecordsRestored(ctx context.Context, o block.Owner, pod kube.Meta) error {
	isOrphan := pod.Controller == "" && !o.Keeper.IsClaim()
	if !isOrphan || a.Clock.Since(pod.Created) >= adoptionWait {
		return nil
	}
	recorded, err := a.IPAM.StickyAddrs(ctx, o.StickyHandle())
	if err != nil || len(recorded) > 0 {
		return err
	}
	return fmt.Errorf("%s has not adopted the pod yet, so a restore may still bring its IP address back; "+
		"the runtime tries again, and gets a new address at most %.0f minutes after the pod's creation", o.KeeperName(), adoptionWait.Minutes())
}

// mayDisplace implements ipam.Sticky.MayDisplace. A pod that was deleted by force may run on, so its
// address moves only when the collector would release an ordinary pod's (INV-1; cases K8, K11).
func (a Attacher) mayDisplace(ctx context.Context, other block.Owner) error {
	state, err := a.Pods.Live.HolderState(ctx, other)
	if err != nil {
		return err
	}
	if state.Obstacle(other) != "" {
		return withHolderState(ErrStillUsed, state, other)
	}
	return nil
}

// findNodeOutsidePool implements ipam.Sticky.Outside.
func (a Attacher) findNodeOutsidePool(ctx context.Context, pod block.Owner, p pool.Pool) (string, error) {
	node, err := a.Pods.Live.Outside(ctx, pod.Namespace, pod.Pod, p.Spec.NodeSelector)
	if apierrors.IsForbidden(err) { // direct mode may not list nodes
		err = fmt.Errorf("the node agent is unavailable, and only it can check that IP pool %s covers all nodes of a sticky pod; start the agent, or %s: %w",
			p.Name, pinAdvice, err)
	}
	return node, err
}
