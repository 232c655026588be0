// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"encoding/json"
	"errors"
	"net/netip"
	"os"
	"strings"

	"github.com/containernetworking/cni/pkg/types"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
)

const gatewayPool = `
apiVersion: ipam.allod.io/v1alpha1
kind: IPPool
metadata: {name: default-v4}
spec: {cidr: 10.64.0.0/16, gateway: 10.64.0.1}
`

var supported = []string{"0.1.0", "0.2.0", "0.3.0", "0.3.1", "0.4.0", "1.0.0", "1.1.0"}

var _ = Describe("the plugin", func() {
	// VERSION returns exactly the supported versions, with any stdin, and uses no store.
	It("lists its versions", func(ctx SpecContext) {
		p := fixture.Plugin{Binary: binDir + "/allod"}
		for _, stdin := range []string{`{"cniVersion":"1.1.0"}`, `{"cniVersion":"0.3.1"}`, ``} {
			a, err := p.Run(ctx, fixture.Call{Verb: "VERSION", Config: []byte(stdin)})
			Expect(err).NotTo(HaveOccurred())
			var got struct{ SupportedVersions []string }
			Expect(errors.Join(a.Err(), json.Unmarshal(a.Stdout, &got))).To(Succeed(), "stdin %q", stdin)
			Expect(got.SupportedVersions).To(Equal(supported), "stdin %q", stdin)
		}
	})

	// Each verb succeeds at each version of the specification that has it, and is refused at each
	// other version (code 1, incompatible version).
	checks := map[string]bool{"0.4.0": true, "1.0.0": true, "1.1.0": true}
	for _, v := range supported[2:] { // asked_test.go has the versions with another result
		It("serves exactly the verbs of version "+v, func() {
			r := newRig(gatewayPool)
			conf := r.conf(nil, object{"cniVersion": v, "type": "ptp"})
			web := pod("web-0")

			a := r.call("ADD", conf, web)
			res, err := a.Result()
			Expect(err).NotTo(HaveOccurred(), "stderr of ADD: %s", a.Stderr)
			wantResult(v, res, a.Stdout)
			withPrev := r.conf(nil, object{"cniVersion": v, "type": "ptp", "prevResult": json.RawMessage(a.Stdout)})
			if checks[v] {
				r.ok("CHECK", withPrev, web)
			} else {
				r.refused("CHECK", withPrev, web, types.ErrIncompatibleCNIVersion)
			}
			gc := r.conf(nil, object{
				"cniVersion": v, "type": "ptp",
				"cni.dev/valid-attachments": []object{{"containerID": web.ContainerID, "ifname": web.IfName}},
			})
			for verb, conf := range map[string][]byte{"GC": gc, "STATUS": conf} {
				if v == "1.1.0" {
					r.ok(verb, conf, fixture.Sandbox{})
				} else {
					r.refused(verb, conf, fixture.Sandbox{}, types.ErrIncompatibleCNIVersion)
				}
			}
			r.counts(1, 0)
			r.ok("DEL", withPrev, web)
			r.counts(0, 0)
			r.clean()
		})
	}

	web := pod("web-0")
	noName, noIf := pod("web-0"), pod("web-0")
	noName.ContainerID, noIf.IfName = "not/legal", "too-long-for-an-interface"
	// Requests that must fail by the specification fail with its codes.
	DescribeTable("refuses",
		func(verb string, top object, s fixture.Sandbox, code uint) {
			r := newRig(gatewayPool)
			r.refused(verb, r.conf(nil, top), s, code)
			r.counts(0, 0)
		},
		Entry("ADD of no version", "ADD", object{"cniVersion": "1.0"}, web, types.ErrIncompatibleCNIVersion),
		Entry("ADD above the last version", "ADD", object{"cniVersion": "9.0.0"}, web, types.ErrIncompatibleCNIVersion),
		Entry("ADD without a network name", "ADD", object{"name": nil}, web, types.ErrInvalidNetworkConfig),
		Entry("ADD without a container", "ADD", nil, fixture.Sandbox{}, types.ErrInvalidEnvironmentVariables),
		Entry("ADD with an illegal container ID", "ADD", nil, noName, types.ErrInvalidEnvironmentVariables),
		Entry("ADD with an illegal interface name", "ADD", nil, noIf, types.ErrInvalidEnvironmentVariables),
		Entry("no such verb", "FROB", nil, web, types.ErrInvalidEnvironmentVariables),
	)

	DescribeTable("refuses ADD with unreadable stdin:",
		func(stdin []byte) {
			r := newRig(gatewayPool)
			r.refused("ADD", stdin, web, types.ErrDecodingFailure)
			r.counts(0, 0)
		},
		Entry("no JSON", []byte(`{"cniVersion": `)),
		Entry("nothing", nil),
	)

	// STATUS fails with code 50 and the cause if the host has a lasting fault. Such a fault does
	// not make CHECK fail. An exhausted pool does not make STATUS fail; the ADD reports it.
	Describe("on STATUS", func() {
		var (
			r    *rig
			prev object
			file string
		)
		web, none := pod("web-0"), fixture.Sandbox{}

		BeforeEach(func(ctx SpecContext) {
			r = newRig(gatewayPool)
			prev = object{"prevResult": object{"cniVersion": "1.1.0", "ips": []object{{"address": r.add(r.conf(nil, nil), web).IPs[0].Address.String()}}}}
			Expect(r.agent.Apply(ctx, strings.Replace(gatewayPool, "spec: {", "spec: {disabled: true, ", 1))).To(Succeed())
			file = r.dir + "/file"
			Expect(os.WriteFile(file, []byte("text"), 0o600)).To(Succeed())
		})

		AfterEach(func() {
			r.ok("STATUS", r.conf(nil, nil), none)
			r.ok("CHECK", r.conf(nil, prev), web)
			r.counts(1, 0)
		})

		It("succeeds with a disabled pool", func() {
			r.ok("STATUS", r.conf(nil, nil), none)
			r.refused("ADD", r.conf(nil, nil), pod("web-1"), types.ErrInvalidNetworkConfig, "default-v4", "disabled")
		})

		It("reports a bad configuration", func() {
			r.refused("STATUS", r.conf(object{"mask": 7}, nil), none, types.ErrPluginNotAvailable, "ipam.mask")
		})

		store := func(path string) object { return object{"datastore": object{"type": "bolt", "path": path}} }
		reports := func(ipam object, words ...string) {
			GinkgoHelper()
			r.refused("STATUS", r.conf(ipam, nil), none, types.ErrPluginNotAvailable, words...)
			r.ok("CHECK", r.conf(ipam, prev), web)
		}
		It("reports a missing database", func() { reports(store(r.dir+"/none.db"), "none.db", "allod-agent apply") })
		It("reports a file that is no database", func() { reports(store(file), file, "not an Allod store") })
		It("reports a folder in place of the database", func() { reports(store(r.dir), r.dir, "not a regular file") })
		It("reports a state folder that is a file", func() { reports(object{"stateDir": file}, file, "stateDir") })
		It("reports the store's own lock file", func() { reports(object{"lockFile": r.agent.Store + ".lock"}, "ipam.lockFile") })
	})

	// CHECK fails for every difference between an attachment and prevResult, and never allocates
	// (case R11).
	Describe("on CHECK", func() {
		var (
			r                      *rig
			mine, theirs, released netip.Prefix
		)
		web, gone := pod("web-0"), pod("gone")
		wrongIf := web
		wrongIf.IfName = "net1"
		never := netip.MustParsePrefix("10.64.200.7/16")

		prev := func(ps ...netip.Prefix) []byte {
			ips := []object{}
			for _, p := range ps {
				ips = append(ips, object{"address": p.String(), "gateway": "10.64.0.1"})
			}
			return r.conf(nil, object{"prevResult": object{"cniVersion": "1.1.0", "ips": ips}})
		}
		fails := func(conf []byte, s fixture.Sandbox, word string) {
			GinkgoHelper()
			e := errorResult(r.call("CHECK", conf, s))
			Expect(e.Msg + e.Details).To(ContainSubstring(word))
			Expect(e.Code).NotTo(BeElementOf(types.ErrTryAgainLater, types.ErrInternal), "the fault is neither transient nor internal: %v", e)
		}

		BeforeEach(func() {
			r = newRig(gatewayPool)
			add := func(s fixture.Sandbox) netip.Prefix { return r.add(r.conf(nil, nil), s).IPs[0].Address }
			mine, theirs, released = add(web), add(pod("web-1")), add(gone)
			r.ok("DEL", r.conf(nil, nil), gone)
			r.ok("CHECK", prev(mine), web) // the valid result, which the specs change
		})

		AfterEach(func() {
			r.counts(2, 0)
			r.clean()
		})

		It("fails for a foreign owner", func() { fails(prev(theirs), web, theirs.Addr().String()) })
		It("fails for a foreign owner beside our own address", func() { fails(prev(mine, theirs), web, theirs.Addr().String()) })
		It("fails for a released address", func() { fails(prev(released), gone, released.Addr().String()) })
		It("fails for an address never allocated", func() { fails(prev(never), web, never.Addr().String()) })
		It("fails for an address not in prevResult", func() { fails(prev(), web, "") })
		It("fails for our own address replaced in prevResult", func() { fails(prev(never, theirs), web, "") })
		It("fails for a wrong ifname", func() { fails(prev(mine), wrongIf, mine.Addr().String()) })
		It("fails without prevResult", func() { fails(r.conf(nil, nil), web, "prevResult") })
	})

	It("fails CHECK if prevResult lacks one address of a dual-stack pod", func() {
		r := newRig(poolMaskManifest)
		dual := object{"families": []string{"IPv4", "IPv6"}}
		res := r.add(r.conf(dual, nil), pod("web-0"))
		ips := []object{{"address": res.IPs[0].Address.String()}, {"address": res.IPs[1].Address.String()}}
		prev := func(ips []object) []byte {
			return r.conf(dual, object{"prevResult": object{"cniVersion": "1.1.0", "ips": ips}})
		}
		r.ok("CHECK", prev(ips), pod("web-0"))
		for i, left := range [][]object{ips[:1], ips[1:]} {
			e := errorResult(r.call("CHECK", prev(left), pod("web-0")))
			Expect(e.Msg + e.Details).To(ContainSubstring(res.IPs[1-i].Address.Addr().String()))
		}
	})
})

// wantResult checks the result: one address of the pool with its mask, the gateway, and a
// default route without its own gateway, in the form of the version.
func wantResult(version string, res fixture.Result, raw []byte) {
	GinkgoHelper()
	Expect(res.CNIVersion).To(Equal(version))
	Expect(res.IPs).To(HaveLen(1), "%s", raw)
	Expect(res.Routes).To(HaveLen(1), "%s", raw)
	ip := res.IPs[0]
	Expect(ip.Address.Masked()).To(Equal(netip.MustParsePrefix("10.64.0.0/16")))
	Expect(ip.Gateway).To(Equal(netip.MustParseAddr("10.64.0.1")))
	Expect(res.Routes[0].Dst).To(Equal(fixture.DefaultRoute(true)))
	Expect(res.Routes[0].GW).To(BeZero())
	wantVersion := ""
	if strings.HasPrefix(version, "0.") {
		wantVersion = "4"
	}
	Expect(ip.Version).To(Equal(wantVersion), "ips[0].version")
}
