// SPDX-License-Identifier: Apache-2.0

//go:build integration

package movein

import (
	"context"
	"net/netip"
	"strconv"
	"strings"

	"github.com/containernetworking/cni/libcni"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
)

// oneHost is a machine with a bridge, host-local and no cluster. All its paths are the default ones.
type oneHost struct {
	*fixture.Host
	runtime *fixture.Runtime
	ledger  fixture.Ledger
	serial  int
	// chosen begins the file name of the network for new containers; "": the first network.
	chosen string
}

// oldForm is a network with host-local's old keys, in a file of one plugin.
const oldForm = `{"cniVersion": "0.4.0", "name": "podman", "type": "bridge", "isGateway": true, "ipam": {"type": "host-local", "subnet": "10.88.0.0/16"}}`

func newOneHost(ctx context.Context) *oneHost {
	GinkgoHelper()
	h := &oneHost{Host: must(fixture.Boot(ctx, "One", GinkgoT().TempDir(), "/opt/cni/bin", "/etc/cni/net.d", "/var/lib/cni", "/var/lib/allod"))}
	DeferCleanup(h.Cut)
	h.runtime = fixture.NewRuntime(h.Host, []string{"/opt/cni/bin", programs.Plugins}, "/var/lib/cni/results", GinkgoWriter)
	h.sh(ctx, `echo "$1" > /etc/cni/net.d/87-podman.conf`, oldForm)
	return h
}

func (h *oneHost) sh(ctx context.Context, script string, args ...string) string {
	GinkgoHelper()
	return must(h.Run(ctx, script, args...))
}

// agent returns the output of a command, and its exit code in the last line.
func (h *oneHost) agent(ctx context.Context, args string) string {
	GinkgoHelper()
	out := h.sh(ctx, `"$1"/allod-agent `+args+` 2>&1 && echo exit 0 || echo exit $?`, programs.Bin)
	GinkgoWriter.Printf("%s:\n%s", args, out)
	return strings.TrimSpace(out)
}

// resize applies the pool of the subnet 10.8.0.0/24 with another CIDR, and returns the command's output.
func (h *oneHost) resize(ctx context.Context, cidr string) string {
	GinkgoHelper()
	h.sh(ctx, `echo "$1" > /var/lib/allod/pool.yaml`, `{apiVersion: ipam.allod.io/v1alpha1, kind: IPPool, metadata: {name: host-local-10.8.0.0-24},
		spec: {cidr: `+cidr+`, gateway: 10.8.0.1, blockSize: 24, assignmentMode: Manual}}`)
	defer h.sh(ctx, "rm /var/lib/allod/pool.yaml")
	return h.agent(ctx, "apply -f /var/lib/allod/pool.yaml")
}

func (h *oneHost) migrate(ctx context.Context, args string) string {
	GinkgoHelper()
	return h.agent(ctx, "migrate "+args+" --datastore bolt --whole-host")
}

func (h *oneHost) network(ctx context.Context) *libcni.NetworkConfigList {
	GinkgoHelper()
	text := h.sh(ctx, `cd /etc/cni/net.d; cat "$(LC_ALL=C ls | grep -E "^$1.*[.]conf(list)?$" | head -n 1)"`, h.chosen)
	if !strings.Contains(text, "plugins") {
		text = `{"cniVersion": "0.4.0", "name": "podman", "plugins": [` + text + `]}`
	}
	return must(fixture.Network([]byte(text)))
}

// start starts a container, and returns its address and how to end it.
func (h *oneHost) start(ctx context.Context) (addr string, end func()) {
	GinkgoHelper()
	h.serial++
	id := fixture.Digest(strconv.Itoa(h.serial))
	s := fixture.Sandbox{ContainerID: id, Netns: "/run/netns/" + id}
	h.sh(ctx, `touch "$1"; unshare --net="$1" true`, s.Netns)
	addr = must(h.runtime.Add(ctx, h.network(ctx), s)).IPs[0].Address.IP.String()
	h.ledger.Added(s, netip.MustParseAddr(addr))
	chosen := h.chosen
	return addr, func() {
		h.chosen = chosen
		h.ledger.Ends(s)
		Expect(h.runtime.Del(ctx, h.network(ctx), s)).To(Succeed())
		h.sh(ctx, `umount "$1"; rm "$1"`, s.Netns)
	}
}

func (h *oneHost) isClean(ctx context.Context) {
	GinkgoHelper()
	var held []fixture.Allocation
	Expect(h.Do(func() (err error) {
		held, err = fixture.Agent{Binary: "/opt/cni/bin/allod-agent", Store: "/var/lib/allod/ipam.db"}.Allocations(ctx)
		return err
	})).To(Succeed())
	Expect(h.ledger.Judge(held).Err()).To(Succeed())
}

var _ = Describe("host-local on one host", func() {
	It("moves the running containers, leaves the files of a boot, and goes back (X10, X17)", func(ctx SpecContext) {
		const leases, succeeds = "/var/lib/cni/networks/podman", "exit 0"
		h := newOneHost(ctx)
		first, endFirst := h.start(ctx)
		_, endSecond := h.start(ctx)
		h.sh(ctx, `cd "$1"; printf ended-with-the-machine > 10.88.7.7; touch -d '1 hour ago' 10.*`, leases)

		Expect(h.migrate(ctx, "host-local")).To(And(ContainSubstring("the plugin /opt/cni/bin/allod does not exist"), HaveSuffix("exit 1")))
		Expect(h.agent(ctx, `install --conflist none --from "$1"`)).To(HaveSuffix(succeeds))
		Expect(h.migrate(ctx, "host-local --dry-run")).To(ContainSubstring("no obstacle"))
		Expect(h.migrate(ctx, "status")).To(MatchRegexp(`waiting +10.88.0.0/16 +2 +0(?s:.*)10.88.7.7 .* no longer exists`))
		Expect(h.sh(ctx, "ls /var/lib/allod")).To(BeEmpty())

		Expect(h.migrate(ctx, "host-local")).To(HaveSuffix(succeeds))
		Expect(h.sh(ctx, `ls "$1"`, leases)).To(ContainSubstring("10.88.7.7"))
		endSecond()
		born, endBorn := h.start(ctx)
		h.isClean(ctx)

		h.sh(ctx, "hostname two") // the records have the old name
		Expect(h.migrate(ctx, "host-local --rollback")).To(HaveSuffix(succeeds))
		Expect(strings.Fields(h.sh(ctx, `cd "$1"; ls -d 10.*`, leases))).To(ConsistOf(first, born))
		Expect(h.agent(ctx, "show")).NotTo(ContainSubstring("10.88"))
		endBorn()
		h.start(ctx)

		Expect(h.migrate(ctx, "host-local")).To(HaveSuffix(succeeds))
		h.sh(ctx, `echo "$1" | sed 's/podman/back/; s/10.88/10.89/; s/"bridge"/"ptp"/' > /etc/cni/net.d/90-back.conf`, oldForm)
		Expect(h.migrate(ctx, "status")).To(MatchRegexp(`is in progress(?s:.*)podman +moved.*\nback +waiting`))
		Expect(h.migrate(ctx, "host-local --finish")).To(ContainSubstring("several networks of host-local: podman, back"))
		Expect(h.migrate(ctx, "host-local --network back")).To(ContainSubstring(`"allod-agent migrate host-local --rollback --network back" rolls back`))
		Expect(h.migrate(ctx, "host-local --network back --rollback")).To(HaveSuffix(succeeds))
		h.sh(ctx, "rm /etc/cni/net.d/90-back.conf")
		Expect(h.migrate(ctx, "host-local --finish")).To(HaveSuffix(succeeds))
		Expect(h.migrate(ctx, "host-local --rollback")).To(ContainSubstring("cannot be rolled back"))
		endFirst()
		h.start(ctx)
		h.isClean(ctx)
	})

	It("migrates two networks of one subnet one by one", func(ctx SpecContext) {
		const succeeds = "exit 0"
		h := newOneHost(ctx)
		h.sh(ctx, "rm /etc/cni/net.d/*")
		define := func(name, ipam string) {
			h.sh(ctx, `echo "$2" > /etc/cni/net.d/$1.conflist`, name,
				`{"cniVersion": "1.0.0", "name": "`+name+`", "plugins": [{"type": "bridge", "ipam": {"type": "host-local", `+ipam+`}}]}`)
		}
		start := func(network string) (string, func()) {
			h.chosen = network
			return h.start(ctx)
		}
		migrate := func(args string) string { return h.migrate(ctx, "host-local --network "+args) }
		// callStatic calls Allod for a container of network A that names the whole pool, and asks for an IP of network B.
		callStatic := func(command string) string {
			return h.sh(ctx, `echo "$2" | CNI_COMMAND=$1 CNI_CONTAINERID=static CNI_NETNS=/run/netns/static CNI_IFNAME=eth0 CNI_PATH=/opt/cni/bin \
				CNI_ARGS=IP=10.8.0.29 /opt/cni/bin/allod && echo done || echo refused`, command,
				`{"cniVersion": "1.0.0", "name": "A", "type": "bridge", "ipam": {"type": "allod", "datastore": {"type": "bolt"}, "ipv4Pools": ["host-local-10.8.0.0-24"]}}`)
		}
		leases := func(network string) []string {
			return strings.Fields(h.sh(ctx, `cd /var/lib/cni/networks/$1; ls -d 10.*`, network))
		}
		Expect(h.agent(ctx, `install --conflist none --from "$1"`)).To(HaveSuffix(succeeds))
		define("A", `"subnet": "10.8.0.0/24", "rangeStart": "10.8.0.10", "rangeEnd": "10.8.0.12"`)
		for cause, ipam := range map[string]string{
			"networks A and B overlap":       `"subnet": "10.8.0.0/24", "rangeStart": "10.8.0.12"`,
			"gateways 10.8.0.1 and 10.8.0.2": `"subnet": "10.8.0.0/24", "rangeStart": "10.8.0.20", "gateway": "10.8.0.2"`,
			"subnets 10.8.0.0/24 and":        `"subnet": "10.8.0.0/23", "rangeStart": "10.8.0.20"`,
		} {
			define("B", ipam)
			Expect(migrate("A")).To(And(ContainSubstring(cause), HaveSuffix("exit 1")))
		}
		Expect(h.sh(ctx, "ls /var/lib/allod")).To(BeEmpty())
		define("B", `"subnet": "10.8.0.0/24", "rangeStart": "10.8.0.20", "rangeEnd": "10.8.0.22"`)
		a1, endA1 := start("A")
		b1, _ := start("B")

		Expect(migrate("A")).To(HaveSuffix(succeeds))
		Expect(h.agent(ctx, "show addresses")).To(And(ContainSubstring(a1), Not(ContainSubstring(b1))))
		a2, _ := start("A")
		b2, _ := start("B")
		Expect(h.agent(ctx, "check")).NotTo(ContainSubstring("UsedNotAllocated"))
		Expect(h.resize(ctx, "10.8.0.0/23")).To(ContainSubstring("while the network of range b uses host-local"))
		define("B", `"subnet": "10.8.0.0/24", "rangeStart": "10.8.0.20", "rangeEnd": "10.8.0.29"`)
		Expect(migrate("B")).To(HaveSuffix(succeeds))
		b3, _ := start("B")
		Expect([]string{a1, a2}).To(HaveEach(MatchRegexp(`^10.8.0.1[0-2]$`)))
		Expect([]string{b1, b2, b3}).To(HaveEach(MatchRegexp(`^10.8.0.2\d$`)))
		h.isClean(ctx)

		Expect(callStatic("ADD")).To(ContainSubstring("10.8.0.29/"))
		Expect(migrate("B --rollback")).To(And(ContainSubstring("of network A has it"), HaveSuffix("exit 1")))
		Expect(callStatic("DEL")).To(ContainSubstring("done"))
		Expect(migrate("B --rollback")).To(HaveSuffix(succeeds))
		Expect(leases("B")).To(ConsistOf(b1, b2, b3))
		Expect(callStatic("ADD")).To(ContainSubstring("refused"))
		Expect(migrate("A --rollback")).To(HaveSuffix(succeeds))
		Expect(leases("A")).To(ConsistOf(a1, a2))
		Expect(h.agent(ctx, "show")).NotTo(ContainSubstring("10.8.0"))

		Expect(migrate("A")).To(HaveSuffix(succeeds))
		Expect(callStatic("ADD")).To(ContainSubstring("refused"))
		Expect(migrate("A --finish")).To(HaveSuffix(succeeds))
		Expect(migrate("B")).To(HaveSuffix(succeeds))
		h.sh(ctx, "rm /etc/cni/net.d/A.conflist.before-allod")
		Expect(migrate("B --rollback")).To(HaveSuffix(succeeds))
		endA1()
		start("A")
		start("B")
		Expect(migrate("B")).To(HaveSuffix(succeeds))
		Expect(migrate("B --finish")).To(HaveSuffix(succeeds))
		start("B")
		h.isClean(ctx)
	})

	It("refuses a rollback while the bridge has the prefix length of a widened pool", func(ctx SpecContext) {
		h := newOneHost(ctx)
		h.sh(ctx, `rm /etc/cni/net.d/*; echo "$1" > /etc/cni/net.d/A.conflist`, `{"cniVersion": "1.0.0", "name": "A", "plugins": [
			{"type": "bridge", "isGateway": true, "ipam": {"type": "host-local", "subnet": "10.8.0.0/24"}}]}`)
		h.chosen = "A"
		resize := func(cidr string) {
			GinkgoHelper()
			Expect(h.resize(ctx, cidr)).To(ContainSubstring("configured"))
			h.start(ctx)
		}
		Expect(h.agent(ctx, `install --conflist none --from "$1"`)).To(HaveSuffix("exit 0"))
		h.start(ctx)
		Expect(h.migrate(ctx, "host-local")).To(HaveSuffix("exit 0"))
		resize("10.8.0.0/23")
		Expect(h.migrate(ctx, "host-local --rollback")).To(And(ContainSubstring("10.8.0.1/23"), HaveSuffix("exit 1")))
		resize("10.8.0.0/24")
		Expect(h.migrate(ctx, "host-local --rollback")).To(HaveSuffix("exit 0"))
		h.start(ctx)
	})

	It("keeps the ranges, and records a container outside them", func(ctx SpecContext) {
		h := newOneHost(ctx)
		outside, _ := h.start(ctx)
		h.sh(ctx, `echo "$1" > /etc/cni/net.d/87-podman.conf`, strings.Replace(oldForm, `"subnet": "10.88.0.0/16"`, `"ranges": [[
			{"subnet": "10.88.0.0/16", "rangeStart": "10.88.0.255", "rangeEnd": "10.88.1.0"},
			{"subnet": "10.88.0.0/16", "rangeStart": "10.88.9.9", "rangeEnd": "10.88.9.9"}]]`, 1))
		first, _ := h.start(ctx)
		Expect(h.agent(ctx, `install --conflist none --from "$1"`)).To(HaveSuffix("exit 0"))
		Expect(h.migrate(ctx, "host-local")).To(HaveSuffix("exit 0"))
		Expect(h.sh(ctx, "cat /etc/cni/net.d/*-moved.conflist")).To(ContainSubstring(`"host-local-10.88.0.0-16/podman"`))
		second, _ := h.start(ctx)
		third, _ := h.start(ctx)
		Expect([]string{first, second, third}).To(ConsistOf("10.88.0.255", "10.88.1.0", "10.88.9.9"))
		h.isClean(ctx)

		Expect(h.migrate(ctx, "host-local --rollback")).To(HaveSuffix("exit 0"))
		Expect(strings.Fields(h.sh(ctx, "cd /var/lib/cni/networks/podman; ls -d 10.*"))).To(ConsistOf(outside, first, second, third))
		Expect(h.agent(ctx, "show")).NotTo(ContainSubstring("10.88"))
	})
})
