// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/agent/annotation"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/plaintext"
	"github.com/allod/allod/ipam/pool"
)

// attach serves an ADD, as ipam.Client.Attach does.
type attach = func(context.Context, ipam.AttachRequest) (ipam.Assigned, error)

// errStillUsed: an earlier pod or sandbox may still use a sticky address. The ADD may be repeated.
var errStillUsed = errors.New("another pod may still use the address")

// pin is the advice for a pod that stays on its nodes.
const pin = `annotate the pod with ` + annotation.PinnedKey + `: "true" (inside its entry, if it has ` + annotation.NetworksKey + `)`

// attachSticky returns the function that serves the ADD of a pod whose addresses have a keeper.
func (s Surroundings) attachSticky(k Keeping) attach {
	return func(ctx context.Context, r ipam.AttachRequest) (ipam.Assigned, error) {
		r.Owner.Keeper, r.Owner.Retention = k.Keeper, k.Retention
		r.Sticky = &ipam.Sticky{
			Pinned: k.Pinned,
			MayDisplace: s.mayDisplace,
			Outside: func(ctx context.Context, p pool.Pool) (string, error) { return s.outside(ctx, r.Owner, p) },
		}
		got, err := s.unrouted(errStillUsed, s.IPAM.Attach)(ctx, r)
		if errors.Is(err, ipam.ErrCannotStay) {
			err = fmt.Errorf("%w; or, if the pod never changes its node or zone, %s", err, pin)
		}
		return got, err
	}
}

// mayDisplace implements ipam.Sticky.MayDisplace. A pod that was deleted by force may run on, so its
// address moves only when the collector would release an ordinary pod's (INV-1; cases K8, K11).
func (s Surroundings) mayDisplace(ctx context.Context, other block.Owner) error {
	fate, err := s.Live.Fate(ctx, other)
	if err != nil {
		return err
	}
	if obstacle := fate.Obstacle(other); obstacle != "" {
		return fmt.Errorf("%w: %s", errStillUsed, obstacle)
	}
	return nil
}

// outside implements ipam.Sticky.Outside.
func (s Surroundings) outside(ctx context.Context, pod block.Owner, p pool.Pool) (string, error) {
	node, err := s.Live.Outside(ctx, pod.Namespace, pod.Pod, p.Spec.NodeSelector)
	if apierrors.IsForbidden(err) { // direct mode may not list nodes
		err = fmt.Errorf("only the node agent can tell whether IP pool %s serves all nodes of a sticky pod; start the agent, or %s: %w",
			p.Name, pin, err)
	}
	return node, err
}

// unrouted returns next with one more condition: no earlier sandbox on this node has the route for one of
// the addresses. ptp would add no second route, and the DEL of that sandbox would remove the only one (case
// K12). The error wraps inUse.
func (s Surroundings) unrouted(inUse error, next attach) attach {
	check := func(got ipam.Assigned) error {
		for _, a := range got.All() {
			switch link, err := s.PodLink(a.Addr); {
			case err != nil:
				return err
			case link != "":
				return fmt.Errorf("%w: this node still routes %s to an earlier sandbox; the runtime tries again; if that sandbox is gone, run \"ip link delete %s\"",
					inUse, a.Addr, plaintext.Argument(link))
			}
		}
		return nil
	}
	return func(ctx context.Context, r ipam.AttachRequest) (ipam.Assigned, error) {
		repeated, err := s.IPAM.SandboxHas(ctx, s.Node, r.Owner.ContainerID, r.Owner.IfName)
		if err != nil {
			return ipam.Assigned{}, err
		}
		if accept := r.Accept; !repeated && s.PodLink != nil {
			r.Accept = func(got ipam.Assigned) error { return errors.Join(accept(got), check(got)) }
		}
		return next(ctx, r)
	}
}
