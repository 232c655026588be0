// SPDX-License-Identifier: Apache-2.0

package podattach

import (
	"context"
	"errors"
	"fmt"
	"net/netip"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/allod/allod/agent/kube/ipamclaim"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// Claims reads IPAMClaims and writes their status; ipamclaim.Client implements it.
type Claims interface {
	Get(ctx context.Context, namespace, name string) (ipamclaim.Claim, error)
	Report(ctx context.Context, claim ipamclaim.Claim, r ipamclaim.Report) error
}

// readClaim returns the IPAMClaim that the interface names, if any. A VM keeps its addresses without a claim too, so it
// goes on if the claim is for another network, may not be read, or can never exist.
func (a Attacher) readClaim(ctx context.Context, p podrequest.Request) (_ ipamclaim.Claim, hasClaim bool, _ error) {
	keeper, launcher := p.Keeping.Keeper, p.Meta.Launcher
	if !keeper.IsClaim() {
		return ipamclaim.Claim{}, false, nil
	}
	claim, err := a.Claims.Get(ctx, p.Sent.Pod.Namespace, keeper.Name())
	isForOtherNetwork := err == nil && claim.Network() != p.Network
	if isForOtherNetwork {
		err = fmt.Errorf("%w: IPAMClaim %s/%s is for network %q, and interface %s is on network %q; set spec.network to the name in the network's CNI configuration",
			ipam.ErrInvalid, p.Sent.Pod.Namespace, keeper.Name(), claim.Network(), p.Sent.IfName, p.Network)
	}
	if err != nil && launcher != nil && (isForOtherNetwork || apierrors.IsForbidden(err) || isNameTooLongForClaim(launcher)) {
		a.Log.WarnContext(ctx, "a VM gets its addresses without its IPAMClaim", "namespace", p.Sent.Pod.Namespace, "pod", p.Sent.Pod.Name, "err", err)
		return claim, false, nil
	}
	return claim, err == nil, err
}

// isNameTooLongForClaim reports whether the VM's name is too long for a label. kubevirt/ipam-extensions labels
// each IPAMClaim with that name, so it can never create the claim of such a VM.
func isNameTooLongForClaim(l *vmipam.Launcher) bool {
	return len(l.VMI) > validation.LabelValueMaxLength
}

// isWaitingForOtherPod reports whether an ADD has failed only because another pod still has the address. The
// claim's status then describes that pod, and must not be overwritten.
func isWaitingForOtherPod(err error) bool {
	return errors.Is(err, ErrStillUsed) || errors.Is(err, vmipam.ErrOwnerRuns) || errors.Is(err, ipam.ErrContention)
}

// writeClaimStatus writes the result of an ADD into the claim's status. A failure does not fail the ADD: the addresses
// are recorded, and the collector writes the status again.
func (a Attacher) writeClaimStatus(ctx context.Context, claim ipamclaim.Claim, o block.Owner, got ipam.Assigned, failed error) {
	r := ipamclaim.Report{Pod: o.Pod, Err: failed}
	for _, assigned := range got.All() {
		r.Addrs = append(r.Addrs, netip.PrefixFrom(assigned.Addr, assigned.Pool.Spec.CIDR.Bits()))
	}
	if err := a.Claims.Report(ctx, claim, r); err != nil {
		a.Log.WarnContext(ctx, "the status of an IPAMClaim is not up to date", "namespace", o.Namespace, "pod", o.Pod, "err", err)
	}
}
