// SPDX-License-Identifier: Apache-2.0

package network

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
)

// bridgeBinding moves the interface of a launcher into a bridge, as KubeVirt does.
const bridgeBinding = `ip address flush eth0; ip link add k6t up type bridge; ip link set eth0 master k6t`

const plugGuest = `ip link set tap0 master k6t up`

// bootGuest returns a namespace that has the addresses of l, behind a bridge in l.
func (l launcher) bootGuest(ctx context.Context) *fixture.Netns {
	GinkgoHelper()
	guest := must(l.Node.Sandbox(ctx, &metav1.ObjectMeta{Name: "guest"})).Netns
	must(l.Run(ctx, bridgeBinding+`; ip link add tap0 type veth peer eth0 netns "$1"; `+plugGuest, guest.Path))
	// A guest does not notice the migration, so the move of its cable must not flush its neighbours.
	// They do not expire either, so only the agent can correct them.
	must(guest.Run(ctx, `ip link set eth0 up; cd /proc/sys/net
		echo 0 | tee */conf/eth0/*_evict_nocarrier; echo 3600 | tee */neigh/eth0/delay_first_probe_time`))
	for _, a := range l.IPs {
		gateway := podRanges[fixture.FamilyOf(a)].Addr().Next()
		must(guest.Run(ctx, `ip address add $1 dev eth0; ip route add default via $2 dev eth0 onlink`, a.String(), gateway.String()))
	}
	return guest
}

// moveGuest takes the guest of bootGuest from the source to the target.
func (v *vm) moveGuest(ctx context.Context) {
	GinkgoHelper()
	must(v.source.Run(ctx, `ip link set tap0 netns "$1"`, v.target.Path))
	must(v.target.Run(ctx, bridgeBinding+"; "+plugGuest))
}
