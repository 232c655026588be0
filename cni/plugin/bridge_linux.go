// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/linkaddr"
	"github.com/allod/allod/internal/filelock"
)

// addAndResizeGateway calls add, which must be idempotent, and returns its reply. If the pool was widened or
// narrowed, it also gives the gateway on the bridge the new prefix length. Otherwise the bridge plugin would fail
// the ADD, or with forceAddress delete the gateway before it adds it again.
//
// If the bridge and the reply disagree, either may be the outdated one. So add is called again under a lock that
// covers every change of a bridge. That reply is at least as new as the one that last changed the bridge.
//
// A failure to read or change the bridge is only logged. The bridge plugin fails the ADD if the address matters.
func (c Conf) addAndResizeGateway(ctx context.Context, add func() (agentapi.AddReply, error)) (agentapi.AddReply, error) {
	reply, err := add()
	if err != nil {
		return reply, err
	}
	isGatewayOfPool := c.gatewayLink != "" && c.Mask == MaskPool
	if !isGatewayOfPool || len(reply.FormerCIDRs) == 0 {
		return reply, nil
	}
	lock, err := c.lockBridges(ctx)
	if err != nil {
		warnOfGateway(err)
		return reply, nil
	}
	defer lock.Release()
	onLink, err := linkaddr.List(c.gatewayLink)
	if err != nil {
		warnOfGateway(err)
		return reply, nil
	}
	disagrees := func(a agentapi.Address) bool { return len(gatewaysOfOtherLength(onLink, a)) > 0 }
	if !slices.ContainsFunc(reply.Addresses, disagrees) {
		return reply, nil
	}
	if reply, err = add(); err != nil {
		return reply, err
	}
	if err := resizeGateways(c.gatewayLink, reply); err != nil {
		warnOfGateway(err)
	}
	return reply, nil
}

// resizeGateways changes each gateway on the link that has the prefix length of a former CIDR of its pool.
func resizeGateways(link string, reply agentapi.AddReply) error {
	var errs []error
	for _, a := range reply.Addresses {
		onLink, err := linkaddr.List(link) // Several addresses can have one gateway, so list again for each.
		if err != nil {
			return err
		}
		for _, old := range gatewaysOfOtherLength(onLink, a) {
			if slices.Contains(reply.FormerCIDRs[a.Pool], old.Masked()) {
				errs = append(errs, linkaddr.Resize(link, old, a.Pool.Bits()))
			}
		}
	}
	return errors.Join(errs...)
}

// gatewaysOfOtherLength returns those of onLink that are the gateway of a, but lack the prefix length of its pool.
func gatewaysOfOtherLength(onLink []netip.Prefix, a agentapi.Address) []netip.Prefix {
	var found []netip.Prefix
	for _, p := range onLink {
		if p.Addr() == a.Gateway && p.Bits() != a.Pool.Bits() {
			found = append(found, p)
		}
	}
	return found
}

// lockBridges cannot use the host lock itself, because the backend takes that while this lock is held.
func (c Conf) lockBridges(ctx context.Context) (*filelock.Lock, error) {
	if err := os.MkdirAll(filepath.Dir(c.LockFile), 0o755); err != nil {
		return nil, err
	}
	return filelock.Acquire(ctx, c.LockFile+BridgeLockSuffix, true)
}

func warnOfGateway(err error) {
	slog.Warn("the pool was resized, but the bridge's address could not be updated", "err", err)
}

func listHostAddrs() ([]netip.Addr, error) { return linkaddr.ListHost() }
