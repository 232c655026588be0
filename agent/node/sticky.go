// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/agent/annotation"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/plaintext"
	"github.com/allod/allod/ipam/pool"
)

// attach serves an ADD, as ipam.Client.Attach does.
type attach = func(context.Context, ipam.AttachRequest) (ipam.Assigned, error)

// delPatience is the time from the creation of a pod for which it waits for the DEL of its predecessor. A
// kubelet that answers ends a pod that was deleted by force within seconds.
const delPatience = time.Minute

// errStillUsed: an earlier pod or sandbox may still use a sticky address. The ADD may be repeated.
var errStillUsed = errors.New("another pod may still use the address")

// pin is the advice for a pod that stays on its nodes.
const pin = `annotate the pod with ` + annotation.PinnedKey + `: "true" (inside its entry, if it has ` + annotation.NetworksKey + `)`

// attachSticky returns the function that serves the ADD of a pod whose addresses have a keeper.
func (s Surroundings) attachSticky(k Keeping, pod kube.Meta) attach {
	return func(ctx context.Context, r ipam.AttachRequest) (ipam.Assigned, error) {
		r.Owner.Keeper, r.Owner.Retention = k.Keeper, k.Retention
		r.Sticky = &ipam.Sticky{
			Pinned: k.Pinned,
			MayDisplace: func(ctx context.Context, other block.Owner) error {
				is, node, err := s.Live.Presence(ctx, other)
				if err != nil {
					return err
				}
				return mayDisplace(other, is, node, s.Clock.Since(pod.Created))
			},
			Outside: func(ctx context.Context, p pool.Pool) (string, error) { return s.outside(ctx, r.Owner, p) },
		}
		got, err := s.unrouted(errStillUsed, s.IPAM.Attach)(ctx, r)
		if errors.Is(err, ipam.ErrCannotStay) {
			err = fmt.Errorf("%w; or, if the pod never changes its node or zone, %s", err, pin)
		}
		return got, err
	}
}

// mayDisplace returns errStillUsed unless a pod that had no DEL can lose a sticky address (INV-1). age is
// that of the pod that asks. A node that is not Ready sends no DEL, and is not waited for: Kubernetes itself
// makes no successor there until an operator says that the machine is off (case K8).
func mayDisplace(other block.Owner, pod, node gc.Presence, age time.Duration) error {
	switch {
	case pod != gc.Absent:
		return fmt.Errorf("%w: pod %s on node %s has not ended; the runtime tries again", errStillUsed, other.PodName(), other.Node)
	case node == gc.Present && other.Keeper.IsClaim(): // the pod that asks may be much older than the deletion
		return fmt.Errorf("%w: node %s has not removed the sandbox of pod %s yet; the runtime tries again; if that sandbox's DEL is lost, the collector ends the wait after leakGracePeriod",
			errStillUsed, other.Node, other.PodName())
	case node == gc.Present && age < delPatience: // case K11
		return fmt.Errorf("%w: node %s has not removed the sandbox of the earlier pod %s yet; the runtime tries again, and gets the address at most %d seconds after this pod's creation",
			errStillUsed, other.Node, other.PodName(), delPatience/time.Second)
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
