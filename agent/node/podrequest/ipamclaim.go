// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"errors"
	"fmt"
	"net/netip"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/ipamclaim"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// Claims reads IPAMClaims and writes their status; ipamclaim.Client implements it.
type Claims interface {
	Get(ctx context.Context, namespace, name string) (ipamclaim.Claim, error)
	Report(ctx context.Context, claim ipamclaim.Claim, r ipamclaim.Report) error
}

// attachClaim wraps next for an interface that names an IPAMClaim: it reads the claim first, and writes the
// claim's status afterwards. A VM keeps its addresses without a claim too, so it goes on if the claim is for
// another network, may not be read, or can never exist.
func (s Surroundings) attachClaim(keeper block.Keeper, pod kube.Meta, next attach) attach {
	return func(ctx context.Context, r ipam.AttachRequest) (ipam.Assigned, error) {
		claim, err := s.Claims.Get(ctx, r.Owner.Namespace, keeper.Name())
		isForOtherNetwork := err == nil && claim.Network() != r.Owner.Network
		if isForOtherNetwork {
			err = fmt.Errorf("%w: IPAMClaim %s/%s is for network %q, and interface %s is on network %q; set spec.network to the name in the network's CNI configuration",
				ipam.ErrInvalid, r.Owner.Namespace, keeper.Name(), claim.Network(), r.Owner.IfName, r.Owner.Network)
		}
		if err != nil {
			canDoWithout := pod.Launcher != nil && (isForOtherNetwork || apierrors.IsForbidden(err) || isNameTooLongForClaim(pod.Launcher))
			if !canDoWithout {
				return ipam.Assigned{}, err
			}
			s.Log.WarnContext(ctx, "a VM gets its addresses without its IPAMClaim", "namespace", r.Owner.Namespace, "pod", r.Owner.Pod, "err", err)
			return next(ctx, r)
		}
		r.Owner.Keeper = keeper
		got, err := next(ctx, r)
		if !s.DryRun && !isWaitingForOtherPod(err) {
			s.writeClaimStatus(ctx, claim, r.Owner, got, err)
		}
		return got, err
	}
}

// isNameTooLongForClaim reports whether the VM's name is too long for a label. kubevirt/ipam-extensions labels
// each IPAMClaim with that name, so it can never create the claim of such a VM.
func isNameTooLongForClaim(l *vmipam.Launcher) bool {
	return len(l.VMI) > validation.LabelValueMaxLength
}

// isWaitingForOtherPod reports whether an ADD has failed only because another pod still has the address. The
// claim's status then describes that pod, and must not be overwritten.
func isWaitingForOtherPod(err error) bool {
	return errors.Is(err, errStillUsed) || errors.Is(err, vmipam.ErrOwnerRuns) || errors.Is(err, ipam.ErrContention)
}

// writeClaimStatus writes the result of an ADD into the claim's status. A failure does not fail the ADD: the addresses
// are recorded, and the collector writes the status again.
func (s Surroundings) writeClaimStatus(ctx context.Context, claim ipamclaim.Claim, o block.Owner, got ipam.Assigned, failed error) {
	r := ipamclaim.Report{Pod: o.Pod, Err: failed}
	for _, a := range got.All() {
		r.Addrs = append(r.Addrs, netip.PrefixFrom(a.Addr, a.Pool.Spec.CIDR.Bits()))
	}
	if err := s.Claims.Report(ctx, claim, r); err != nil {
		s.Log.WarnContext(ctx, "the status of an IPAMClaim is not up to date", "namespace", o.Namespace, "pod", o.Pod, "err", err)
	}
}
