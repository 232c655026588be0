// SPDX-License-Identifier: Apache-2.0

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

func (h *oneHost) migrate(ctx context.Context, args string) string {
	GinkgoHelper()
	return h.agent(ctx, "migrate "+args+" --datastore bolt --whole-host")
}

func (h *oneHost) network(ctx context.Context) *libcni.NetworkConfigList {
	GinkgoHelper()
	text := h.sh(ctx, `cd /etc/cni/net.d; cat "$(LC_ALL=C ls | grep -E '[.]conf(list)?$' | head -n 1)"`)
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
	return addr, func() {
		h.ledger.Ends(s)
		Expect(h.runtime.Del(ctx, h.network(ctx), s)).To(Succeed())
		h.sh(ctx, `umount "$1"; rm "$1"`, s.Netns)
	}
}

func (h *oneHost) isClean(ctx context.Context) {
	GinkgoHelper()
	var held []fixture.Holding
	Expect(h.Do(func() (err error) {
		held, err = fixture.Agent{Binary: "/opt/cni/bin/allod-agent", Store: "/var/lib/allod/ipam.db"}.Holdings(ctx)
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
