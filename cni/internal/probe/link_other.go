// SPDX-License-Identifier: Apache-2.0

//go:build !linux

package probe

import (
	"context"
	"errors"
	"net/netip"
	"time"
)

// Link cannot probe, because the plugin runs only on Linux.
type Link struct{}

// NewLink returns a Link.
func NewLink(_, _ string) *Link { return &Link{} }

// CheckConnected fails.
func (*Link) CheckConnected() error { return errors.ErrUnsupported }

// Await fails.
func (*Link) Await(context.Context, time.Duration) error { return errors.ErrUnsupported }

// Probe fails.
func (*Link) Probe(context.Context, []netip.Addr, bool) (map[netip.Addr]MAC, error) {
	return nil, errors.ErrUnsupported
}

// FindRouters fails.
func (*Link) FindRouters(context.Context, []netip.Addr, bool) (map[netip.Addr]MAC, error) {
	return nil, errors.ErrUnsupported
}

// FindEmptyBridge fails.
func (*Link) FindEmptyBridge() (string, error) { return "", errors.ErrUnsupported }

// Announce fails.
func (*Link) Announce([]netip.Addr) error { return errors.ErrUnsupported }

// EnableIPv6Announcements fails.
func (*Link) EnableIPv6Announcements() error { return errors.ErrUnsupported }

// DisableDAD fails.
func (*Link) DisableDAD() error { return errors.ErrUnsupported }

// Close does nothing.
func (*Link) Close() error { return nil }

// Silence fails.
func (*Link) Silence() error { return errors.ErrUnsupported }

// DeleteVeth fails.
func (*Link) DeleteVeth() error { return errors.ErrUnsupported }

// Delete fails.
func (*Link) Delete() error { return errors.ErrUnsupported }

// DeleteOrForestall fails.
func (*Link) DeleteOrForestall() error { return errors.ErrUnsupported }

// StatNetns fails.
func StatNetns(string) (inode uint64, mountedAt int64, err error) { return 0, 0, errors.ErrUnsupported }
