// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/plaintext"
	"github.com/allod/allod/ipam/pool"
)

// attach serves an ADD, as ipam.Client.Attach does.
type attach = func(context.Context, ipam.AttachRequest) (ipam.Assigned, error)

// errStillUsed means that an earlier pod or sandbox may still use a sticky address. The ADD may be repeated.
var errStillUsed = errors.New("another pod may still use the address")

// pinAdvice is the advice for a pod that stays on its nodes.
const pinAdvice = `annotate the pod with ` + annotation.PinnedKey + `: "true" (inside its entry, if it has ` + annotation.NetworksKey + `)`

// adoptionWait is the longest time from its creation for which a restored pod waits for its StatefulSet.
const adoptionWait = 5 * time.Minute

// attachSticky returns the function that serves the ADD of a pod whose addresses have a keeper.
func (s Surroundings) attachSticky(k Keeping, i podInterface) attach {
	return func(ctx context.Context, r ipam.AttachRequest) (ipam.Assigned, error) {
		r.Owner.Keeper, r.Owner.Retention = k.Keeper, k.Retention
		if err := s.checkRecordsRestored(ctx, r.Owner, i.pod); err != nil {
			return ipam.Assigned{}, err
		}
		r.Sticky = &ipam.Sticky{
			Pinned:       k.Pinned,
			MayDisplace:  s.mayDisplace,
			ListSiblings: s.siblingsOf(i),
			Outside:      func(ctx context.Context, p pool.Pool) (string, error) { return s.findNodeOutsidePool(ctx, r.Owner, p) },
		}
		got, err := s.requireNoOldRoute(errStillUsed, s.IPAM.Attach)(ctx, r)
		if errors.Is(err, ipam.ErrCannotStay) {
			err = fmt.Errorf("%w; or, if the pod never changes its node or zone, %s", err, pinAdvice)
		}
		return got, err
	}
}

// checkRecordsRestored returns an error while a restore may still bring back the recorded address of a sticky pod.
// Velero restores pods first and without their owner references, then Allod's blocks, and then StatefulSets. So a
// pod that has no controller and no recorded address gets no new address until it is adoptionWait old.
func (s Surroundings) checkRecordsRestored(ctx context.Context, o block.Owner, pod kube.Meta) error {
	isOrphan := pod.Controller == "" && !o.Keeper.IsClaim()
	if !isOrphan || s.Clock.Since(pod.Created) >= adoptionWait {
		return nil
	}
	recorded, err := s.IPAM.StickyAddrs(ctx, o.StickyHandle())
	if err != nil || len(recorded) > 0 {
		return err
	}
	return fmt.Errorf("%s has not adopted the pod yet, so a restore may still bring its IP address back; "+
		"the runtime tries again, and gets a new address at most %.0f minutes after the pod's creation", o.KeeperName(), adoptionWait.Minutes())
}

// mayDisplace implements ipam.Sticky.MayDisplace. A pod that was deleted by force may run on, so its
// address moves only when the collector would release an ordinary pod's (INV-1; cases K8, K11).
func (s Surroundings) mayDisplace(ctx context.Context, other block.Owner) error {
	fate, err := s.Live.Fate(ctx, other)
	if err != nil {
		return err
	}
	if fate.Obstacle(other) != "" {
		return withFate(errStillUsed, fate, other)
	}
	return nil
}

// findNodeOutsidePool implements ipam.Sticky.Outside.
func (s Surroundings) findNodeOutsidePool(ctx context.Context, pod block.Owner, p pool.Pool) (string, error) {
	node, err := s.Live.Outside(ctx, pod.Namespace, pod.Pod, p.Spec.NodeSelector)
	if apierrors.IsForbidden(err) { // direct mode may not list nodes
		err = fmt.Errorf("the node agent is unavailable, and only it can check that IP pool %s covers all nodes of a sticky pod; start the agent, or %s: %w",
			p.Name, pinAdvice, err)
	}
	return node, err
}

// requireNoOldRoute wraps next, so that it refuses an address which this node still routes to an earlier
// sandbox. ptp would add no second route, and the DEL of that sandbox would remove the only one (case K12). A
// repeated ADD is exempt, because the route is its own. The error wraps errInUse.
func (s Surroundings) requireNoOldRoute(errInUse error, next attach) attach {
	checkNoRoute := func(got ipam.Assigned) error {
		for _, a := range got.All() {
			link, err := s.PodLink(a.Addr)
			if err != nil {
				return err
			}
			if link != "" {
				return fmt.Errorf("%w: this node still routes %s to an earlier sandbox; the runtime tries again; if that sandbox is gone, run \"ip link delete %s\"",
					errInUse, a.Addr, plaintext.Argument(link))
			}
		}
		return nil
	}
	return func(ctx context.Context, r ipam.AttachRequest) (ipam.Assigned, error) {
		repeated, err := s.IPAM.SandboxHas(ctx, s.Node, r.Owner.ContainerID, r.Owner.IfName)
		if err != nil {
			return ipam.Assigned{}, err
		}
		if !repeated && s.PodLink != nil {
			accept := r.Accept
			r.Accept = func(got ipam.Assigned) error { return errors.Join(accept(got), checkNoRoute(got)) }
		}
		return next(ctx, r)
	}
}
