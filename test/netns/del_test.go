// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/containernetworking/cni/pkg/types"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/test/fixture"
)

var _ = Describe("DEL", func() {
	type deletion struct {
		ipam, top object
		edit      func(*fixture.Sandbox)
	}
	// DEL succeeds and releases the addresses, with any valid or incomplete arguments (INV-10).
	DescribeTable("releases the addresses:",
		func(tc deletion) {
			r := newRig(gatewayPool)
			good := r.conf(nil, nil)
			web, other := pod("web-0"), pod("web-1")
			r.add(good, web)
			r.add(good, other)
			if tc.edit != nil {
				tc.edit(&web)
			}
			for range 3 {
				r.ok("DEL", r.conf(tc.ipam, tc.top), web)
				r.counts(1, 0) // the other pod's
			}
			r.ok("DEL", good, other)
			r.counts(0, 0)
			r.clean()
		},
		Entry("as it was added", deletion{}),
		Entry("case R2: CNI_NETNS is empty", deletion{edit: func(s *fixture.Sandbox) { s.Netns = "" }}),
		Entry("the namespace is gone", deletion{edit: func(s *fixture.Sandbox) { s.Netns = "/var/run/netns/nowhere" }}),
		Entry("no CNI_ARGS", deletion{edit: func(s *fixture.Sandbox) { s.Namespace, s.Pod, s.UID = "", "", "" }}),
		Entry("pools that are gone from the configuration", deletion{ipam: object{"ipv4Pools": []string{"no-such-pool"}}}),
		Entry("a field that ADD refuses", deletion{ipam: object{"maks": "pool", "mask": 7, "families": "IPv9"}}),
		Entry("an older version", deletion{top: object{"cniVersion": "0.3.1"}}),
		Entry("another node's name in the configuration", deletion{ipam: object{"nodeName": "node-b"}}),
		Entry("no node name in the configuration", deletion{ipam: object{"nodeName": nil}}),
	)

	It("succeeds for an unknown container and creates nothing", func() {
		r := newRig(gatewayPool)
		r.ok("DEL", r.conf(nil, nil), pod("web-0"))
		r.counts(0, 0)
		r.clean()
	})

	// Every field of the ipam object except type has a default. DEL needs only name, cniVersion
	// and type (INV-10). While no store exists, the error of ADD says how to create it.
	It("works with a minimal configuration", func(ctx SpecContext) {
		onHost(func(state string) {
			r := &rig{
				ctx: ctx, dir: state,
				agent:  fixture.Agent{Binary: filepath.Join(binDir, "allod-agent"), Store: "/var/lib/allod/ipam.db"},
				plugin: fixture.Plugin{Binary: filepath.Join(binDir, "allod")},
			}
			conf := mustJSON(object{"cniVersion": "1.1.0", "name": "k8s-pod-network", "type": "macvlan", "ipam": object{"type": "allod"}})
			r.refused("ADD", conf, pod("web-0"), types.ErrTryAgainLater, "allod-agent apply -f")
			Expect(r.agent.Apply(ctx, gatewayPool)).To(Succeed())
			full := mustJSON(object{
				"cniVersion": "1.1.0", "name": "k8s-pod-network", "type": "macvlan",
				"ipam": object{"type": "allod", "nodeName": "node-a", "routes": []object{}},
			})
			for name, added := range map[string][]byte{"minimal": conf, "full": full} {
				for _, minimal := range []object{
					{"cniVersion": "1.1.0", "name": "k8s-pod-network", "type": "allod"},
					{"cniVersion": "1.1.0", "name": "k8s-pod-network", "type": "macvlan", "ipam": object{"type": "allod"}},
				} {
					By(fmt.Sprintf("ADD %s, DEL with %v", name, minimal))
					r.add(added, pod("web-0"))
					r.counts(1, 0)
					r.ok("DEL", mustJSON(minimal), pod("web-0"))
					r.counts(0, 0)
				}
			}
			r.clean()
		})
	})

	// If the store is missing, ADD says "try again later" and names the file. A DEL is queued
	// until the store exists again (INV-10, case R13). No store is created.
	It("is queued while the store is missing", func() {
		r := newRig(gatewayPool)
		web := pod("web-0")
		r.add(r.conf(nil, nil), web)
		away := r.agent.Store + ".away"
		Expect(os.Rename(r.agent.Store, away)).To(Succeed())
		r.refused("ADD", r.conf(nil, nil), pod("web-1"), types.ErrTryAgainLater, r.agent.Store, "allod-agent apply -f")
		r.ok("DEL", r.conf(nil, nil), web)
		Expect(r.agent.Store).NotTo(BeAnExistingFile())
		Expect(os.Rename(away, r.agent.Store)).To(Succeed())
		r.counts(1, 0)
		r.ok("DEL", r.conf(nil, nil), pod("web-1")) // the next call also executes the queued DEL
		r.counts(0, 0)
		r.clean()
	})

	// An empty file, or a file that is no store, is refused and not changed. A DEL is queued.
	DescribeTable("is queued while the file of the store is",
		func(content string) {
			r := newRig(gatewayPool)
			Expect(os.WriteFile(r.agent.Store, []byte(content), 0o600)).To(Succeed())
			r.refused("ADD", r.conf(nil, nil), pod("web-0"), types.ErrTryAgainLater, r.agent.Store)
			r.ok("DEL", r.conf(nil, nil), pod("web-0"))
			r.refused("ADD", r.conf(nil, nil), pod("web-0"), types.ErrTryAgainLater, "an earlier DEL", r.agent.Store)
			Expect(os.ReadFile(r.agent.Store)).To(BeEquivalentTo(content))
		},
		Entry("empty", ""),
		Entry("foreign", strings.Repeat("not a store\n", 4096)),
	)

	// Multus attaches one sandbox to several networks, and to one network twice. Each interface is
	// added and deleted by itself.
	It("releases each interface separately", func() {
		r := newRig(gatewayPool)
		eth0, net1 := pod("web-0"), pod("web-0")
		net1.IfName = "net1"
		other := r.conf(nil, object{"name": "storage"})
		got := map[string]bool{}
		for _, res := range []fixture.Result{
			r.add(r.conf(nil, nil), eth0), r.add(r.conf(nil, nil), net1), r.add(other, net1),
		} {
			got[res.Addrs()[0].String()] = true
		}
		Expect(got).To(HaveLen(3), "the addresses of three interfaces")
		r.ok("DEL", r.conf(nil, nil), net1)
		r.counts(2, 0)
		r.ok("DEL", r.conf(nil, nil), eth0)
		r.counts(1, 0)
		r.ok("DEL", other, net1)
		r.counts(0, 0)
		r.clean()
	})

	// A sandbox is in two networks, and the store of one is missing. The DEL still releases the
	// address in the other network, and the first address as soon as its store exists again.
	It("releases one interface although another fails (case R14)", func(ctx SpecContext) {
		r := newRig(gatewayPool)
		n := newNode()
		web := pod("web-0")
		own := newNetns(workspace, "web-0")
		web.Netns = own.Path
		net1 := web
		net1.IfName = "net1"
		pods := r.network("k8s-pod-network", object{"type": "ptp"}, nil)
		storage := r.network("storage", object{"type": "bridge", "bridge": "cni0"}, nil)
		Expect(n.Add(ctx, pods, web)).Error().NotTo(HaveOccurred())
		Expect(n.Add(ctx, storage, net1)).Error().NotTo(HaveOccurred())
		r.counts(2, 0)
		broken := r.network("storage", object{"type": "bridge", "bridge": "cni0"},
			object{"datastore": object{"type": "bolt", "path": r.dir + "/none.db"}})
		// The runtime's cache would hide the fault, so this runtime has lost its cache.
		amnesiac := fixture.NewRuntime(n.Node, []string{binDir, cniDir}, GinkgoT().TempDir(), n.log)
		Expect(amnesiac.Del(ctx, broken, net1)).To(Succeed())
		r.counts(2, 0)
		Expect(os.Symlink(r.agent.Store, r.dir+"/none.db")).To(Succeed())
		Expect(n.Del(ctx, pods, web)).To(Succeed())
		r.counts(0, 0)
		Expect(n.Del(ctx, storage, net1)).To(Succeed())
		r.counts(0, 0)
		r.clean()
	})

	// The main plugin fails after the ADD of the address. The address can still be found by its
	// container: a repeated ADD returns it, and DEL releases it.
	It("releases the address after a failure of the main plugin (case R6)", func(ctx SpecContext) {
		r := newRig(gatewayPool)
		n := newNode()
		// ptp first calls IPAM and then opens the pod's namespace, which does not exist.
		list := r.network("k8s-pod-network", object{"type": "ptp"}, nil)
		lost := pod("web-0")
		_, err := n.Add(ctx, list, lost)
		Expect(err).To(HaveOccurred(), "ADD into a missing namespace")
		r.counts(0, 0) // ptp undid its calls

		// A main plugin that is killed there undoes nothing.
		first := r.add(r.conf(nil, nil), lost)
		r.counts(1, 0)
		Expect(r.add(r.conf(nil, nil), lost).Addrs()).To(Equal(first.Addrs()))
		Expect(n.Del(ctx, list, lost)).To(Succeed())
		r.counts(0, 0)
		r.clean()
	})
})

// onHost runs fn, and processes that fn starts, with its own directories in the place of /var/lib
// and /run. So the defaults of the product can be used without touching the machine's directories.
func onHost(fn func(state string)) {
	GinkgoHelper()
	state := GinkgoT().TempDir()
	for _, dir := range []string{"lib/allod", "run/allod"} {
		Expect(os.MkdirAll(filepath.Join(state, dir), 0o700)).To(Succeed())
	}
	runtime.LockOSThread() // for ever: the thread ends with the spec's goroutine
	Expect(unix.Unshare(unix.CLONE_NEWNS)).To(Succeed(), "unshare")
	Expect(unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, "")).To(Succeed(), "private mounts")
	for from, to := range map[string]string{"lib": "/var/lib", "run": "/run"} {
		Expect(unix.Mount(filepath.Join(state, from), to, "", unix.MS_BIND, "")).To(Succeed(), "mount over %s", to)
	}
	fn(state)
}
