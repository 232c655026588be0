// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/containernetworking/cni/libcni"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
)

// host is a machine with containers on two bridges, which share a pool.
type host struct {
	*fixture.Host
	*rig
	runtime  *fixture.Runtime
	networks []*libcni.NetworkConfigList
}

func newHost(name, pool string) *host {
	GinkgoHelper()
	h := &host{rig: newRig("apiVersion: ipam.allod.io/v1alpha1\nkind: IPPool\nmetadata: {name: a}\nspec: {cidr: " + pool + ", gateway: 10.64.0.1}\n")}
	for _, network := range []string{"front", "back"} { // the host's own name is the name of the node
		h.networks = append(h.networks, h.network(network, object{"type": "bridge", "bridge": network, "isGateway": true}, object{"nodeName": nil}))
	}
	h.boot(name)
	DeferCleanup(func() { h.Cut() })
	return h
}

// boot starts the machine with this host name.
func (h *host) boot(name string) {
	GinkgoHelper()
	var err error
	h.Host, err = fixture.Boot(h.ctx, name, h.dir)
	Expect(err).NotTo(HaveOccurred())
	h.runtime = fixture.NewRuntime(h.Host, []string{binDir, cniDir}, filepath.Join(h.dir, "results"), GinkgoWriter)
}

// sandbox makes a network namespace for a container, as runtimes do, and an interface on a
// network.
func (h *host) sandbox(ctx context.Context, id string, network int) (fixture.Sandbox, error) {
	s := fixture.Sandbox{ContainerID: id, Netns: "/run/netns/" + id}
	if _, err := h.Run(ctx, `touch "$1"; unshare --net="$1" true`, s.Netns); err != nil {
		return s, err
	}
	_, err := h.runtime.Add(ctx, h.networks[network], s)
	return s, err
}

// remove does the same as a runtime after the end of a container. Runtimes unmount lazily, because
// another program may have the namespace open for a moment.
func (h *host) remove(ctx context.Context, s fixture.Sandbox, network int) error {
	err := h.runtime.Del(ctx, h.networks[network], s)
	_, err2 := h.Run(ctx, `umount --lazy "$1"; rm "$1"`, s.Netns)
	return errors.Join(err, err2)
}

// fill starts containers until the pool has no free address, and returns their number.
func (h *host) fill(when string) int {
	GinkgoHelper()
	for i := 0; ; i++ {
		s, err := h.sandbox(h.ctx, fixture.Digest(fmt.Sprint(when, i)), i%2)
		if err != nil && strings.Contains(err.Error(), "no IP address is left") {
			return i
		}
		if err == nil {
			err = h.process("nsenter", "--net="+s.Netns, "unshare", "--fork", "--pid", "--mount", "sleep", "infinity")
		}
		Expect(err).NotTo(HaveOccurred())
	}
}

// process starts a program on the host. The program ends with the host.
func (h *host) process(args ...string) error {
	return h.Do(func() error {
		cmd := exec.Command(args[0], args[1:]...)
		err := cmd.Start()
		if err == nil {
			go func() { _ = cmd.Wait() }() // at once, because a host counts as off when all its processes have been collected
		}
		return err
	})
}

// stopped runs "allod-agent release --stopped" on the host and returns its output.
func (h *host) stopped(args ...string) fixture.Output {
	GinkgoHelper()
	out, err := h.releaseStopped(h.ctx, append([]string{"--whole-host"}, args...)...)
	Expect(err).NotTo(HaveOccurred())
	Expect(out.Exit).To(BeZero(), "release --stopped: %s%s", out.Stdout, out.Stderr)
	return out
}

func (h *host) releaseStopped(ctx context.Context, args ...string) (out fixture.Output, err error) {
	err = h.Do(func() error {
		out, err = h.agent.Run(ctx, "", append([]string{"release", "--stopped"}, args...)...)
		return err
	})
	return out, err
}

// said compares the last line of an output.
func (h *host) said(out fixture.Output, want string) {
	GinkgoHelper()
	lines := strings.Split(strings.TrimSpace(out.Stdout), "\n")
	Expect(lines[len(lines)-1]).To(Equal(want), "release --stopped:\n%s", out.Stdout)
}

var _ = Describe("release --stopped", func() {
	// Containers that ended with the machine send no DEL. After the next boot one command releases
	// their addresses, on all networks and under any host name.
	It("releases all addresses after a power cut (INV-3)", func(ctx SpecContext) {
		h := newHost("dhcp-17", "10.64.0.0/28")
		all := h.fill("before")
		h.counts(all, 0)
		h.said(h.stopped(), fmt.Sprintf("0 released, %d in use, 0 kept", all))

		h.Cut()
		h.boot("dhcp-42")
		Expect(h.fill("too early")).To(BeZero(), "containers with an address of a full pool")
		out, err := h.releaseStopped(ctx)
		Expect(err).NotTo(HaveOccurred())
		Expect(out.Exit).To(Equal(1), "in a PID namespace of its own without --whole-host: %+v", out)
		Expect(out.Stderr).To(ContainSubstring("--whole-host"))
		h.said(h.stopped("--dry-run"), fmt.Sprintf("%d would be released, 0 in use, 0 kept", all))
		h.counts(all, 0)
		h.said(h.stopped(), fmt.Sprintf("%d released, 0 in use, 0 kept", all))
		h.counts(0, 0)

		Expect(h.fill("after")).To(Equal(all), "containers with an address")
		for range 2 {
			h.said(h.stopped(), fmt.Sprintf("0 released, %d in use, 0 kept", all))
		}
		h.counts(all, 0)
		h.clean()
	})

	// 50 containers start and stop, up to 25 at a time, while the command runs in a loop. None of
	// them loses its address while it runs. The first 25 ran before a power cut. If the ADD of
	// such a container comes before the command, the container gets its old address, and nothing
	// is written that shows that it runs again.
	It("spares containers that start meanwhile (INV-2)", func(ctx SpecContext) {
		h := newHost("busy", "10.64.0.0/24")
		const containers, together = 50, 25
		id := func(i int) string { return fixture.Digest(fmt.Sprint("busy ", i)) }
		for i := range together {
			_, err := h.sandbox(ctx, id(i), i%2)
			Expect(err).NotTo(HaveOccurred())
		}
		h.Cut()
		h.boot("busy")
		var l fixture.Ledger
		var runs atomic.Int64
		looping, end := context.WithCancel(ctx)
		defer end()
		var loop, workers sync.WaitGroup
		var loopErr error
		loop.Go(func() {
			defer end()
			for looping.Err() == nil {
				out, err := h.releaseStopped(ctx, "--whole-host")
				if err != nil || out.Exit != 0 {
					loopErr = errors.Join(fmt.Errorf("release --stopped: %+v", out), err)
					return
				}
				runs.Add(1)
			}
		})
		awaitRun := func() {
			begun := runs.Load()
			fixture.Await(GinkgoTB(), "two more runs of the command", func() bool { return runs.Load() >= begun+2 || looping.Err() != nil }, nil)
		}
		errs := make([]error, containers)
		for w := range together {
			workers.Go(func() {
				defer GinkgoRecover()
				for i := w; i < containers; i += together {
					errs[i] = h.live(&l, id(i), i%2, awaitRun)
				}
			})
		}
		workers.Wait()
		end()
		loop.Wait()
		h.agrees(&l, append(errs, loopErr)...)
		h.clean()
		AddReportEntry("figures", fmt.Sprintf("%d runs of the command beside %d containers", runs.Load(), containers))
	})

	const ( // $1 is the container's ID, $2 its namespace
		unmount = `umount "$2"; rm "$2"; `
		started = ` >/dev/null 2>&1 & while [ ! -e /run/started ]; do sleep 0.01; done; rm /run/started; `
		killed  = `kill -9 "$3"; while kill -0 "$3" 2>/dev/null; do sleep 0.01; done`
	)
	// A container with only one sign of life keeps its address. The address is released after the
	// sign has ended.
	DescribeTable("spares a container with one sign of life (INV-2)",
		func(ctx SpecContext, begin, end string) {
			h := newHost("one", "10.64.0.0/24")
			s, err := h.sandbox(ctx, fixture.Digest(CurrentSpecReport().FullText()), 0)
			Expect(err).NotTo(HaveOccurred())
			pid, err := h.Run(ctx, begin, s.ContainerID, s.Netns)
			Expect(err).NotTo(HaveOccurred())
			h.said(h.stopped(), "0 released, 1 in use, 0 kept")
			Expect(h.Run(ctx, end, s.ContainerID, s.Netns, strings.TrimSpace(pid))).Error().NotTo(HaveOccurred())
			h.said(h.stopped(), "1 released, 0 in use, 0 kept")
		},
		Entry("it is being started and has no process", ":", unmount),
		Entry("its processes alone keep the namespace",
			`nsenter --net="$2" sh -c "touch /run/started; exec sleep infinity"`+started+unmount+`echo $!`, killed,
		),
		Entry("only a rootless runtime sees the namespace",
			`unshare --user --map-root-user --mount --pid --kill-child --fork sh -c "touch /run/started; exec sleep infinity"`+
				started+`umount "$2"; echo $!`, killed, // removing the file would unmount it everywhere
		),
		Entry("a monitor names it, and no interface has the address",
			`sh -c "touch /run/started; sleep infinity; :" conmon --cid "$1"`+started+unmount+`echo $!`, killed,
		),
		Entry("a plugin is at work",
			`CNI_CONTAINERID="$1" sh -c "touch /run/started; exec sleep infinity"`+started+unmount+`echo $!`, killed,
		),
	)

	It("releases nothing if a network namespace is unreadable (INV-2)", func(ctx SpecContext) {
		h := newHost("one", "10.64.0.0/24")
		_, err := h.sandbox(ctx, "hidden", 0)
		Expect(err).NotTo(HaveOccurred())
		Expect(h.Run(ctx, "mount -t tmpfs tmpfs /run/netns")).Error().NotTo(HaveOccurred())
		out, err := h.releaseStopped(ctx, "--whole-host")
		Expect(err).NotTo(HaveOccurred())
		Expect(out.Exit).To(Equal(1), "%+v", out)
		Expect(out.Stderr).To(ContainSubstring("network namespace /run/netns/hidden: another mount hides it"))
		h.counts(1, 0)
	})

	// The command in the unit of "install --boot-unit" releases the addresses, on a host with all
	// default paths.
	It("runs from the boot unit", func(ctx SpecContext) {
		disk := GinkgoT().TempDir()
		boot := func() *fixture.Host {
			h, err := fixture.Boot(ctx, "one", disk, "/opt/cni/bin", "/etc/cni/net.d", "/etc/systemd/system", "/var/lib/allod")
			Expect(err).NotTo(HaveOccurred())
			DeferCleanup(h.Cut)
			return h
		}
		h := boot()
		_, err := h.Run(ctx, `
"$1/allod-agent" install --from "$1"
/opt/cni/bin/allod-agent install --boot-unit
printf 'apiVersion: ipam.allod.io/v1alpha1\nkind: IPPool\nmetadata: {name: a}\nspec: {cidr: 10.64.0.0/24}\n' |
	/opt/cni/bin/allod-agent apply --datastore bolt -f -
echo '{"cniVersion": "1.0.0", "name": "lan", "type": "macvlan", "ipam": {"type": "allod"}}' |
	CNI_COMMAND=ADD CNI_CONTAINERID=web CNI_NETNS=/run/netns/web CNI_IFNAME=eth0 CNI_PATH=/opt/cni/bin /opt/cni/bin/allod
`, binDir)
		Expect(err).NotTo(HaveOccurred())
		h.Cut()
		out, err := boot().Run(ctx, `eval "$(sed -n s/^ExecStart=//p /etc/systemd/system/allod-release.service)"`)
		Expect(err).NotTo(HaveOccurred())
		Expect(out).To(ContainSubstring("\n1 released, 0 in use, 0 kept\n"))
	})
})

// live is the life of a container. The command runs at least once from beginning to end during
// this life. The container keeps its address until it is removed.
func (h *host) live(l *fixture.Ledger, id string, network int, awaitRun func()) error {
	ctx := h.ctx
	s := fixture.Sandbox{ContainerID: id, Netns: "/run/netns/" + id}
	if _, err := h.Run(ctx, `touch "$1"; unshare --net="$1" true`, s.Netns); err != nil {
		return err
	}
	res, err := h.runtime.Add(ctx, h.networks[network], s)
	if err != nil {
		return err
	}
	addrs := resultAddrs(res)
	l.Added(s, addrs...)
	awaitRun()
	stored, err := h.agent.Allocations(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(stored, func(a fixture.Allocation) bool {
		return a.State == fixture.Allocated && a.ContainerID == id && a.Address == addrs[0]
	}) {
		return fmt.Errorf("container %s runs and has lost its address: breaks INV-2", id)
	}
	l.Ends(s)
	return h.remove(ctx, s, network)
}
