// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"cmp"
	"fmt"
	"regexp"
	"time"

	"github.com/containernetworking/cni/pkg/types"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

const ipamConfig = `
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPAMConfiguration
metadata: {name: default}
spec: {autoAllocateBlocks: true, `

var _ = Describe("a host without a free address", func() {
	type shortage struct {
		manifest string
		ipam     object
		fill     int // number of pods that succeed first
		release  int // number of them that are released again, so that their addresses cool
		code     uint
		words    []string
	}
	// The error of a refused ADD names the pools, the reason why each gave no address, the counts,
	// and the setting to change.
	DescribeTable("explains",
		func(tc shortage) {
			r := newRig(tc.manifest)
			conf := r.conf(tc.ipam, nil)
			for i := range tc.fill {
				r.add(conf, pod(fmt.Sprintf("web-%d", i)))
			}
			for i := range tc.release {
				r.ok("DEL", conf, pod(fmt.Sprintf("web-%d", i)))
			}
			r.refused("ADD", conf, pod("one-too-many"), cmp.Or(tc.code, types.ErrTryAgainLater), tc.words...)
			r.counts(tc.fill-tc.release, tc.release)
			r.clean()
		},
		Entry("case E2: every address is allocated", shortage{
			manifest: smallPools, fill: 4,
			words: []string{"small-v4", "10.99.0.0/30", "is full: 4 of 4 IPs", "add a pool"},
		}),
		Entry("case E2: some are reserved", shortage{
			manifest: smallPools + `
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPReservation
metadata: {name: printers}
spec: {reservedCIDRs: ["10.99.0.2/31"]}
`, fill: 2, words: []string{"small-v4", "2 excluded"},
		}),
		Entry("case E2: some are cooling", shortage{
			manifest: smallPools + ipamConfig + "ipCooldownSeconds: 1200}", fill: 4, release: 3,
			words: []string{"small-v4", "3 cooling", "ipCooldownSeconds"},
		}),
		Entry("case E1: the host's blocks are full and it may claim no more", shortage{
			manifest: `
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: wide}
spec: {cidr: 10.99.0.0/24, blockSize: 30}
` + ipamConfig + "strictAffinity: true, maxBlocksPerHost: 1}", fill: 4,
			words: []string{"node-a", "maxBlocksPerHost", "1", "strictAffinity", "wide"},
		}),
		Entry("case E2: no pool is eligible", shortage{
			manifest: `
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: retired}
spec: {cidr: 10.99.0.0/24, disabled: true}
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: by-hand}
spec: {cidr: 10.98.0.0/24, assignmentMode: Manual}
---
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: tunnels}
spec: {cidr: 10.97.0.0/24, allowedUses: [Tunnel]}
`, code: types.ErrInvalidNetworkConfig, words: []string{"retired", "disabled", "by-hand", "Manual", "tunnels", "allowedUses"},
		}),
		Entry("case E2: a pool that does not exist is asked for", shortage{
			manifest: smallPools,
			ipam:     object{"ipv4Pools": []string{"smal-v4"}}, code: types.ErrInvalidNetworkConfig, words: []string{"smal-v4"},
		}),
	)

	// At the block limit a host takes an address from another host's block, unless strictAffinity
	// is set.
	It("borrows at the block limit (case E1)", func() {
		r := newRig(`
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: two-blocks}
spec: {cidr: 10.99.0.0/29, blockSize: 30}
` + ipamConfig + "maxBlocksPerHost: 1}")
		other := r.conf(object{"nodeName": "node-b"}, nil)
		r.add(other, pod("on-b"))
		for i := range 7 {
			r.add(r.conf(nil, nil), pod(fmt.Sprintf("on-a-%d", i)))
		}
		r.counts(8, 0)
		for i := range 7 {
			r.ok("DEL", r.conf(nil, nil), pod(fmt.Sprintf("on-a-%d", i)))
		}
		r.counts(1, 0)
		r.ok("DEL", other, pod("on-b"))
		r.counts(0, 0)
		r.clean()
	})

	// A released address is not given out before the end of its cooldown. The error of an ADD says
	// when the first address is free again.
	It("names the end of the cooldown", func() {
		r := newRig(smallPools + ipamConfig + "ipCooldownSeconds: 600}")
		conf := r.conf(nil, nil)
		for i := range 4 {
			r.add(conf, pod(fmt.Sprintf("web-%d", i)))
		}
		before := time.Now().Add(600 * time.Second)
		for i := range 4 {
			r.ok("DEL", conf, pod(fmt.Sprintf("web-%d", i)))
		}
		after := time.Now().Add(600 * time.Second)
		r.counts(0, 4)
		e := r.refused("ADD", conf, pod("next"), types.ErrTryAgainLater, "4 cooling")
		var earliest time.Time
		for _, word := range regexp.MustCompile(`\d{4}-\d\d-\d\dT[0-9:.]+(Z|[+-]\d\d:\d\d)`).FindAllString(e.Msg+" "+e.Details, -1) {
			at, err := time.Parse(time.RFC3339Nano, word)
			Expect(err).NotTo(HaveOccurred())
			earliest = at
		}
		// Times may be rounded to whole seconds, and the clock of the machine may be set.
		Expect(earliest).To(BeTemporally(">=", before.Add(-10*time.Second)), "the message: %v", e)
		Expect(earliest).To(BeTemporally("<=", after.Add(10*time.Second)), "the message: %v", e)
		r.clean()
	})

	// Direct mode with an embedded store knows the name of its node but not the labels. So it
	// skips a pool for labelled nodes, with the reason (INV-13).
	It("skips a pool for labelled nodes", func() {
		r := newRig(`
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: ssd-only}
spec: {cidr: 10.99.0.0/24, nodeSelector: "disk == ssd"}
`)
		r.refused("ADD", r.conf(nil, nil), pod("web-0"), types.ErrInvalidNetworkConfig, "ssd-only", "nodeSelector")
		r.counts(0, 0)
	})
})
