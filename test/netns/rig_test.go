// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"context"
	"encoding/json"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/containernetworking/cni/libcni"
	"github.com/containernetworking/cni/pkg/types"
	types100 "github.com/containernetworking/cni/pkg/types/100"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
)

// object is a JSON object of a configuration.
type object = fixture.Object

// rig has the embedded store of one host, and the binaries that use it.
type rig struct {
	ctx    context.Context // ends with the spec
	dir    string
	agent  fixture.Agent
	plugin fixture.Plugin
}

// newRig applies a manifest to a new store.
func newRig(manifest string) *rig {
	GinkgoHelper()
	dir := GinkgoT().TempDir()
	r := &rig{
		ctx: GinkgoT().Context(), dir: dir,
		agent:  fixture.Agent{Binary: filepath.Join(binDir, "allod-agent"), Store: filepath.Join(dir, "ipam.db")},
		plugin: fixture.Plugin{Binary: filepath.Join(binDir, "allod")},
	}
	Expect(r.agent.Apply(r.ctx, manifest)).To(Succeed())
	return r
}

// ipam returns the ipam object for this rig's store with the fields of more; nil removes a
// field. No process listens on the socket, so that allod uses direct mode.
func (r *rig) ipam(more object) object {
	conf := object{
		"type":      "allod",
		"socket":    filepath.Join(r.dir, "agent.sock"),
		"lockFile":  filepath.Join(r.dir, "host.lock"),
		"nodeName":  "node-a",
		"datastore": object{"type": "bolt", "path": r.agent.Store},
	}
	return fixture.Merge(conf, more)
}

// conf returns the configuration that a main plugin passes to allod. Unless top says otherwise,
// the main plugin is ipvlan in mode l3 with the mask host, which needs no gateway and can use every address
// of a pool, and the version is CNI 1.1.0.
func (r *rig) conf(ipam, top object) []byte {
	if top["type"] == nil {
		ipam = fixture.Merge(object{"mask": "host"}, ipam)
	}
	return mustJSON(fixture.Merge(object{
		"cniVersion": "1.1.0", "name": "k8s-pod-network", "type": "ipvlan", "mode": "l3", "ipam": r.ipam(ipam),
	}, top))
}

// network returns a configuration list of one main plugin with allod as its IPAM plugin.
func (r *rig) network(name string, main, ipam object) *libcni.NetworkConfigList {
	GinkgoHelper()
	main = fixture.Merge(main, object{"ipam": r.ipam(ipam)})
	list, err := fixture.Network(mustJSON(object{"cniVersion": "1.1.0", "name": name, "plugins": []object{main}}))
	Expect(err).NotTo(HaveOccurred())
	return list
}

// call executes allod, and repeats the call while there was no time for it.
func (r *rig) call(verb string, conf []byte, s fixture.Sandbox) fixture.Answer {
	GinkgoHelper()
	a, err := r.plugin.RunInTime(r.ctx, fixture.Call{Verb: verb, Sandbox: s, Config: conf}, r.dir)
	Expect(err).NotTo(HaveOccurred())
	return a
}

// add executes an ADD that must succeed.
func (r *rig) add(conf []byte, s fixture.Sandbox) fixture.Result {
	GinkgoHelper()
	a := r.call("ADD", conf, s)
	res, err := a.Result()
	Expect(err).NotTo(HaveOccurred(), "ADD %s\nstderr: %s", s.Pod, a.Stderr)
	Expect(res.IPs).NotTo(BeEmpty(), "ADD %s: %s", s.Pod, a.Stdout)
	return res
}

// ok executes a verb that must succeed.
func (r *rig) ok(verb string, conf []byte, s fixture.Sandbox) {
	GinkgoHelper()
	a := r.call(verb, conf, s)
	Expect(a.Err()).To(Succeed(), "%s %s %s\nstderr: %s", verb, s.Pod, s.IfName, a.Stderr)
}

// refused executes a verb that must fail with the CNI error code. The message or the details
// must contain every one of words.
func (r *rig) refused(verb string, conf []byte, s fixture.Sandbox, code uint, words ...string) *types.Error {
	GinkgoHelper()
	e := errorResult(r.call(verb, conf, s))
	Expect(e.Code).To(Equal(code), "%s %s: %v", verb, s.Pod, e)
	for _, w := range words {
		Expect(e.Msg+"\n"+e.Details).To(ContainSubstring(w), "the error of %s %s", verb, s.Pod)
	}
	return e
}

// errorResult returns the CNI error of an answer that must be a failure.
func errorResult(a fixture.Answer) *types.Error {
	GinkgoHelper()
	var e *types.Error
	Expect(errors.As(a.Err(), &e)).To(BeTrue(), "want an error result, got exit %d: %v\n%s%s", a.Exit, a.Err(), a.Stdout, a.Stderr)
	return e
}

// settle executes the DELs for which a busy machine had no time. Each call of the plugin also
// executes the queued DELs.
func (r *rig) settle() {
	GinkgoHelper()
	fixture.Await(GinkgoTB(), "no DEL waits for time", func() bool {
		if !fixture.LateDels(r.dir, "") {
			return true
		}
		_, err := r.plugin.Run(r.ctx, fixture.Call{Verb: "DEL", Sandbox: pod("nobody"), Config: r.conf(nil, nil)})
		Expect(err).NotTo(HaveOccurred())
		return false
	}, nil)
}

// counts compares the numbers of allocated and cooling addresses in the store.
func (r *rig) counts(allocated, cooling int) {
	GinkgoHelper()
	r.settle()
	got, err := r.agent.Usage(r.ctx)
	Expect(err).NotTo(HaveOccurred())
	Expect(got.Allocated).To(BeNumerically("<=", allocated), "too many addresses are allocated: breaks INV-3")
	Expect(got).To(Equal(fixture.Usage{Allocated: allocated, Cooling: cooling}))
}

// clean runs `allod-agent check`, which must find no problem.
func (r *rig) clean() {
	GinkgoHelper()
	out, err := r.agent.Run(r.ctx, "", "check")
	Expect(err).NotTo(HaveOccurred())
	Expect(out.Exit).To(BeZero(), "allod-agent check:\n%s%s", out.Stdout, out.Stderr)
}

// pod returns a sandbox with an identity made from its name.
func pod(name string) fixture.Sandbox {
	return fixture.Sandbox{
		ContainerID: fixture.Digest("container of " + name), Netns: "/var/run/netns/" + name, IfName: "eth0",
		Namespace: "shop", Pod: name, UID: uid(name),
	}
}

func uid(name string) string {
	h := fixture.Digest("pod " + name)
	return strings.Join([]string{h[:8], h[8:12], h[12:16], h[16:20], h[20:32]}, "-")
}

// node is a node's namespace with its container runtime.
type node struct {
	*fixture.Runtime
	net *fixture.Netns
	log *fixture.Log
}

// newNode makes a node that is removed after the spec. The standard error of the plugins is
// shown if the spec fails.
func newNode() *node {
	GinkgoHelper()
	n := &node{net: newNetns(workspace, "node"), log: &fixture.Log{}}
	n.Runtime = fixture.NewRuntime(n.net, []string{binDir, cniDir}, GinkgoT().TempDir(), n.log)
	DeferCleanup(func() { GinkgoWriter.Printf("stderr of the plugins:\n%s", n.log) })
	return n
}

// withDAD labels the specs that keep duplicate address detection of IPv6. Other specs turn it
// off, because a main plugin waits up to two seconds for it on each interface.
const withDAD = "DAD"

// newNetns makes a namespace that is removed after the spec.
func newNetns(w *fixture.Workspace, name string) *fixture.Netns {
	GinkgoHelper()
	n, err := w.NewNetns(fixture.Digest(CurrentSpecReport().FullText())[:12] + "-" + name)
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(func() { _ = n.Delete() }) // a spec may have deleted it
	if !slices.Contains(CurrentSpecReport().Labels(), withDAD) {
		Expect(n.Do(func() error {
			return os.WriteFile("/proc/sys/net/ipv6/conf/default/accept_dad", []byte("0"), 0o600)
		})).To(Succeed())
	}
	return n
}

// ping fails the spec unless the address answers.
func ping(from *fixture.Netns, to netip.Addr) {
	GinkgoHelper()
	ctx, cancel := context.WithTimeout(GinkgoT().Context(), 2*time.Minute)
	defer cancel()
	Expect(fixture.Ping(ctx, from, to)).Error().NotTo(HaveOccurred())
}

// resultAddrs lists the addresses of a main plugin's result.
func resultAddrs(res *types100.Result) []netip.Addr {
	var out []netip.Addr
	for _, ip := range res.IPs {
		a, _ := netip.AddrFromSlice(ip.Address.IP)
		out = append(out, a.Unmap())
	}
	return out
}

func mustJSON(v any) []byte {
	GinkgoHelper()
	data, err := json.Marshal(v)
	Expect(err).NotTo(HaveOccurred())
	return data
}
