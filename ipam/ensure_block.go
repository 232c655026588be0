// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"net/netip"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// EnsureBlockRequest asks for a block of the host's own in each family named.
type EnsureBlockRequest struct {
	V4, V6 bool
	Host   pool.Node
	Use    pool.Use // default: UseWorkload
	// The rest is as in AutoAssignRequest.
	Pools4, Pools6       []string
	Reserved4, Reserved6 block.HostReserved
	MaxBlocksPerHost     int
	HostLabels           func(context.Context) (map[string]string, error)
}

func (r EnsureBlockRequest) validate() error {
	switch {
	case !r.V4 && !r.V6:
		return fmt.Errorf("%w: a block of neither family is asked for", ErrInvalid)
	case r.Host.Name == "":
		return fmt.Errorf("%w: no node name", ErrInvalid)
	}
	return errors.Join(records.ValidateOwnerNames(block.Owner{}, r.Host.Name), validateReserved(r.Reserved4, r.Reserved6))
}

// Ensured are the blocks of one EnsureBlock; zero for a family not asked for.
type Ensured struct{ V4, V6 netip.Prefix }

// EnsureBlock makes sure that the host has a block in each family of the request, with the ordinals that it
// reserves, and assigns no address. The block may be full, but no other owner may hold one of those
// ordinals. EnsureBlock acquires blocks as AutoAssign does, has the same errors, and never borrows. If the
// second family fails, the host keeps the block of the first. A repeated call writes nothing.
func (c *Client) EnsureBlock(ctx context.Context, r EnsureBlockRequest) (Ensured, error) {
	if err := r.validate(); err != nil {
		return Ensured{}, err
	}
	isWanted := map[pool.Family]bool{pool.V4: r.V4, pool.V6: r.V6}
	lacksBlock := func(h *home.Home, f pool.Family) bool { return isWanted[f] && len(h.OwnBlocks(f)) == 0 }
	request := AutoAssignRequest{
		Host: r.Host, HostLabels: r.HostLabels, Use: r.Use, Pools4: r.Pools4, Pools6: r.Pools6,
		MaxBlocksPerHost: r.MaxBlocksPerHost, Reserved4: r.Reserved4, Reserved6: r.Reserved6,
	}.toRequest()
	h, err := c.homes.Read(ctx, block.Host(r.Host.Name), request.Terms, records.FromStore, lacksBlock)
	if err != nil {
		return Ensured{}, err
	}
	defer h.HandOver()
	if err := h.CheckConfig(ctx); err != nil {
		return Ensured{}, fmt.Errorf("ensure block: %w", err)
	}
	s := c.newSearcher(h, request.criteria(), nil)
	found := map[pool.Family]netip.Prefix{}
	for _, f := range families {
		if !isWanted[f] {
			continue
		}
		if found[f], err = s.EnsureBlock(ctx, f); err != nil {
			return Ensured{}, fmt.Errorf("ensure block: %w", errors.Join(err, c.correctReleaseTimes(ctx, h, err)))
		}
	}
	return Ensured{V4: found[pool.V4], V6: found[pool.V6]}, nil
}
