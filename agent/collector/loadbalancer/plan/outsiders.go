// SPDX-License-Identifier: Apache-2.0

package plan

// An outsider is a Service that has addresses without a record: in spec.externalIPs, or from another load balancer.

import (
	"net/netip"
	"slices"
)

// listUnassigned returns the addresses that make service an outsider.
func (s Settings) listUnassigned(service *Service) []netip.Addr {
	if s.isServed(service) {
		return service.ExternalIPs
	}
	return slices.Concat(service.ExternalIPs, service.Shown)
}

func (s Settings) isOutsider(service *Service) bool {
	return service != nil && len(s.listUnassigned(service)) > 0
}

// listOutsiders returns those of the whole cluster.
func (d *decision) listOutsiders() map[string]*Service {
	if d.whole != nil {
		return d.whole.outsiders
	}
	return d.outsiders
}
