// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// Check implements agentapi.Backend. It never allocates (case R11).
func (s *Server) Check(ctx context.Context, r agentapi.CheckRequest) error {
	unlock, err := s.Locks.LockCheck(ctx, r)
	if err != nil {
		return err
	}
	defer unlock()
	ctx, cancel := s.WithRequestTimeout(ctx)
	defer cancel()
	wasComparing := s.Locks.IsComparing(r.AddressSpace)
	err = s.Spaces.Open(r.AddressSpace).compareAddresses(ctx, r)
	if err != nil && (wasComparing || s.Locks.IsComparing(r.AddressSpace)) { // a missing address may be assigned again in a moment (case D11)
		return &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: fmt.Sprintf("%v; this node's addresses are still being compared with the store", err)}
	}
	return err
}

// compareAddresses returns an error unless the attachment has exactly the addresses of r.
func (n *Space) compareAddresses(ctx context.Context, r agentapi.CheckRequest) error {
	held, err := n.IPAM.AttachmentIPs(ctx, block.Attachment(r.Attachment), n.Self.Name)
	if err != nil {
		return Coded(fmt.Errorf("%w (CHECK %s)", err, r.Attachment))
	}
	var wrong []string
	for _, a := range r.Addrs {
		if !slices.ContainsFunc(held, func(h ipam.Assignment) bool { return h.Addr == a }) {
			wrong = append(wrong, n.describeAddress(ctx, a))
		}
	}
	for _, h := range held {
		if !slices.Contains(r.Addrs, h.Addr) {
			wrong = append(wrong, fmt.Sprintf("%s belongs to this interface and is not in prevResult", h.Addr))
		}
	}
	if len(wrong) == 0 {
		return nil
	}
	return &agentapi.Error{
		Code:    agentapi.CodeMismatch,
		Msg:     fmt.Sprintf("%s (CHECK %s)", strings.Join(wrong, "; "), r.Attachment),
		Details: "the sandbox must be created again: delete the pod, or run DEL and ADD",

		AddressSpace: n.Name,
	}
}

// describeAddress returns the state and the owner of an address that the attachment lacks.
func (n *Space) describeAddress(ctx context.Context, a netip.Addr) string {
	at, err := n.IPAM.AssignmentAttributes(ctx, a)
	switch {
	case errors.Is(err, ipam.ErrNotAllocated):
		return fmt.Sprintf("%s is free", a)
	case err != nil:
		return fmt.Sprintf("%s does not belong to this interface (%v)", a, err)
	case at.State == block.Cooling:
		return fmt.Sprintf("%s was released %s", a, at.Released.Format(time.RFC3339))
	case at.Outlives() && len(at.Sandboxes()) == 0:
		if keeper := at.KeeperName(); keeper != "" {
			return fmt.Sprintf("%s is kept for %s by %s", a, at.Owner(), keeper)
		}
		return fmt.Sprintf("%s is kept for %s", a, at.Owner())
	case at.Active.ContainerID == "":
		return fmt.Sprintf("%s belongs to %s", a, at.DescribeOwner())
	}
	return fmt.Sprintf("%s belongs to %s (%s)", a, agentapi.Attachment(at.Active.Attachment()), at.DescribeOwner())
}
