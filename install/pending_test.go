// SPDX-License-Identifier: Apache-2.0

package install

import (
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

// newWaitingHost returns a host whose network configuration was not due.
func newWaitingHost(t *testing.T) host {
	t.Helper()
	h := newHost(dir(t))
	h.o.HeldBack = func([]string) {}
	h.installEarly(t, "v1")
	h.expectNetwork(t, "", true)
	return h
}

func (h host) installEarly(t *testing.T, version string) {
	t.Helper()
	early := h.o
	early.IsDue = func() bool { return false }
	must(t, Install(t.Context(), early, release(version)))
}

func (h host) expectNetwork(t *testing.T, version string, isPending bool) {
	t.Helper()
	text, _ := os.ReadFile(h.o.Path(Conflist)) // a missing file has no version
	if got := strings.TrimPrefix(string(text), Conflist+" "); got != version || h.o.HasPendingNetwork() != isPending {
		t.Errorf("the network is %q, and pending: %t; want %q and %t", got, h.o.HasPendingNetwork(), version, isPending)
	}
}

func TestPendingNetworkIsInstalledAfterEveryKill(t *testing.T) {
	binDir := func(h host) tree {
		files := h.tree()
		maps.DeleteFunc(files, func(path, _ string) bool { return !strings.HasPrefix(path, "bin/") })
		return files
	}
	for steps, err := 1, errCrash; errors.Is(err, errCrash); steps++ {
		h := newWaitingHost(t)
		h.installEarly(t, "v2")
		before := binDir(h)
		err = InstallPending(t.Context(), h.crashing(steps))
		must(t, InstallPending(t.Context(), h.o))
		h.expectNetwork(t, "v2", false)
		isTree(t, "the agent cannot write to the plugins' directory", before, binDir(h))

		h.installEarly(t, "v3") // a node that has the network keeps it
		h.expectNetwork(t, "v3", false)
		must(t, Uninstall(t.Context(), h.o))
		isTree(t, "uninstalled", tree{}, h.tree())
	}
}

func TestPendingNetworkLeavesAnotherPluginAlone(t *testing.T) {
	const file = "10-flannel.conflist"
	for _, isGone := range []bool{false, true} {
		h := newWaitingHost(t)
		h.write("net.d/"+file, `{"name": "cbr0", "plugins": [{"type": "flannel"}]}`)
		if isGone { // some plugins remove their configuration at every start
			h.installEarly(t, "v1")
			must(t, os.Remove(h.o.Path(file)))
		}
		var beside []string
		h.o.HeldBack = func(names []string) { beside = names }
		must(t, InstallPending(t.Context(), h.o))
		h.expectNetwork(t, "", false)
		if !slices.Equal(beside, []string{file}) {
			t.Errorf("held back because of %q", beside)
		}
	}
}

func TestInstallWithoutNetworkDropsThePendingOne(t *testing.T) {
	h := newWaitingHost(t)
	sources := release("v1")
	delete(sources, Conflist)
	must(t, Install(t.Context(), h.o, sources))
	must(t, InstallPending(t.Context(), h.o))
	h.expectNetwork(t, "", false)
}
