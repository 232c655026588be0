// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import "context"

// unfinishedAcquisitions queues the acquisitions of blocks whose requests ended before the block was acquired;
// see ipam.Warm.Continue.
type unfinishedAcquisitions chan func(context.Context) error

// newUnfinishedAcquisitions has room for a few. A node acquires one block at a time, so more would be
// repetitions.
func newUnfinishedAcquisitions() unfinishedAcquisitions { return make(unfinishedAcquisitions, 8) }

func (c unfinishedAcquisitions) add(finish func(context.Context) error) {
	select {
	case c <- finish:
	default: // the next request that needs a block completes the acquisition
	}
}

// finishAcquisitions completes the acquisitions, one after the other, until ctx ends.
func (s *backend) finishAcquisitions(ctx context.Context, queue unfinishedAcquisitions) error {
	for {
		select {
		case finish := <-queue:
			if err := s.finishAcquisition(ctx, finish); err != nil && ctx.Err() == nil {
				s.log.InfoContext(ctx, "a block claim is incomplete; the next request that needs a block continues it", "err", err)
			}
		case <-ctx.Done():
			return nil
		}
	}
}

func (s *backend) finishAcquisition(ctx context.Context, finish func(context.Context) error) error {
	leave, err := s.lockHost(ctx)
	if err != nil {
		return err
	}
	defer leave()
	ctx, cancel := s.server.WithRequestTimeout(ctx)
	defer cancel()
	return finish(ctx)
}
