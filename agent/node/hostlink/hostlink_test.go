// SPDX-License-Identifier: Apache-2.0

//go:build integration

package hostlink

import (
	"fmt"
	"os/exec"
	"runtime"
	"testing"

	"github.com/onsi/gomega"
	"golang.org/x/sys/unix"
)

// enterNewNetwork moves the test into a network namespace of its own, with the veth pair lan and switch. The result runs a
// script there.
func enterNewNetwork(t *testing.T) func(script string) {
	runtime.LockOSThread() // never unlocked, so the thread ends with the test
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Fatal(err)
	}
	run := func(script string) {
		t.Helper()
		if out, err := exec.CommandContext(t.Context(), "sh", "-ec", "PATH=$PATH:/usr/sbin:/sbin; "+script).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", script, err, out)
		}
	}
	run("ip link add lan type veth peer name switch")
	return run
}

func TestReadState(t *testing.T) {
	run := enterNewNetwork(t)
	run("ip link add br0 type bridge; ip link set switch master br0")
	lan, bridge := FindIndex("lan"), FindIndex("br0")
	for _, step := range []struct {
		script string
		link   int
		want   State
	}{
		{"ip link set lo up", FindIndex("lo"), Up},
		{"ip link set br0 down", bridge, Down},
		{"ip link set br0 up", bridge, Up}, // its only port is down
		{"ip link set lan up", lan, Down},  // no carrier
		{"ip link del lan; ip link add lan type veth peer name switch", lan, Gone},
	} {
		run(step.script) // the kernel notes a change of the carrier in the background
		gomega.NewWithT(t).Eventually(ReadState, "1m").WithArguments(step.link).Should(gomega.Equal(step.want), step.script)
	}
	if got := FindIndex("absent"); got != 0 {
		t.Errorf("a missing link has the index %d", got)
	}
}

func TestListSubnets(t *testing.T) {
	run := enterNewNetwork(t)
	run(`ip addr add 203.0.113.1/24 dev switch
		for a in 198.51.100.1/24 198.51.100.2/32 198.51.100.3/24 169.254.0.1/16 2001:db8::1/64 2001:db8::2/128 fe80::1/64; do ip addr add $a dev lan; done`)
	if got, want := fmt.Sprint(ListSubnets(FindIndex("lan"))), "[198.51.100.1/24 198.51.100.3/24 2001:db8::1/64]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestListBridgesWithUplink(t *testing.T) {
	run := enterNewNetwork(t)
	run("ip link add br0 up type bridge; ip link add br1 up type bridge; ip link add veth0a1b2c3d type veth peer name pod")
	for _, step := range []struct {
		script string
		want   map[int]string
	}{
		{"true", map[int]string{}},
		{"ip link set veth0a1b2c3d master br0", map[int]string{}},
		{"ip link set lan master br0", map[int]string{FindIndex("br0"): "br0"}},
		{"ip link set lan master br1", map[int]string{FindIndex("br1"): "br1"}},
	} {
		run(step.script)
		gomega.NewWithT(t).Expect(ListBridgesWithUplink()).To(gomega.Equal(step.want), step.script)
	}
}

func TestFindDefault(t *testing.T) {
	run := enterNewNetwork(t)
	for _, step := range []struct{ script, want string }{
		{"ip link set lan up; ip link set switch up; ip route add 0.0.0.0/1 dev lan; ip route add default dev lan table 7", ""},
		{"ip -6 route add default dev switch", "switch"},
		{"ip route add default dev lan metric 20", "lan"},
		{"ip route add default dev switch metric 10", "switch"},
	} {
		run(step.script)
		if got := FindDefault(); got != step.want {
			t.Errorf("after %q: got %q, want %q", step.script, got, step.want)
		}
	}
}
