// SPDX-License-Identifier: Apache-2.0

//go:build !linux

package probe

import (
	"errors"
	"net/netip"
)

// ListOtherDefaultRoutes fails.
func (*Link) ListOtherDefaultRoutes() ([]netip.Prefix, error) { return nil, errors.ErrUnsupported }
