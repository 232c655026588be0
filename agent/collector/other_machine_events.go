// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/gc"
)

// reportOtherMachines writes one Event about the addresses of a pool that probes have found in use since the last one.
func (r *reporter) reportOtherMachines(ctx context.Context, last *poolReport, p gc.PoolUse) {
	current := make(map[netip.Addr]uint64, len(p.OtherMachines))
	var news []string
	for _, h := range p.OtherMachines {
		current[h.Addr] = h.Seq
		if last.otherMachines[h.Addr] != h.Seq {
			news = append(news, fmt.Sprintf("%s (MAC %s)", h.Addr, h.Active.MAC))
		}
	}
	last.otherMachines = current
	if len(news) == 0 {
		return
	}
	slices.Sort(news)
	if len(news) > maxNamedLeaks {
		news = append(news[:maxNamedLeaks], "…")
	}
	r.emitEvent(ctx, p.Pool, corev1.EventTypeWarning, "ForeignAddresses",
		"other machines use IPs of this pool: "+strings.Join(news, ", ")+`; "kubectl allod check" prints an IPReservation for them`)
}
