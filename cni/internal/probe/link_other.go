// SPDX-License-Identifier: Apache-2.0

//go:build !linux

package probe

import (
	"context"
	"errors"
	"net/netip"
)

// Link cannot probe, because the plugin runs only on Linux.
type Link struct{}

// NewLink returns a Link.
func NewLink(_, _ string) *Link { return &Link{} }

// Probe fails.
func (*Link) Probe(context.Context, []netip.Addr) (map[netip.Addr]MAC, error) {
	return nil, errors.ErrUnsupported
}

// Close does nothing.
func (*Link) Close() error { return nil }

// Silence fails.
func (*Link) Silence() error { return errors.ErrUnsupported }

// DeleteVeth fails.
func (*Link) DeleteVeth() error { return errors.ErrUnsupported }
