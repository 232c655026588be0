// SPDX-License-Identifier: Apache-2.0

package node

import "context"

// unfinishedClaims holds the block claims whose requests have ended; see ipam.Warm.Continue.
type unfinishedClaims chan func(context.Context) error

// newUnfinishedClaims has room for a few claims. A node makes one at a time, so more would be repetitions.
func newUnfinishedClaims() unfinishedClaims { return make(unfinishedClaims, 8) }

func (c unfinishedClaims) add(finish func(context.Context) error) {
	select {
	case c <- finish:
	default: // the next request that needs a block completes the claim
	}
}

// finishClaims completes block claims, one after the other, until ctx ends.
func (s *backend) finishClaims(ctx context.Context, claims unfinishedClaims) error {
	for {
		select {
		case finish := <-claims:
			if err := s.finishClaim(ctx, finish); err != nil && ctx.Err() == nil {
				s.log.InfoContext(ctx, "a block claim is incomplete; the next request that needs a block continues it", "err", err)
			}
		case <-ctx.Done():
			return nil
		}
	}
}

func (s *backend) finishClaim(ctx context.Context, finish func(context.Context) error) error {
	leave, err := s.join(ctx)
	if err != nil {
		return err
	}
	defer leave()
	ctx, cancel := s.WithTimeout(ctx, addTimeout)
	defer cancel()
	return finish(ctx)
}
