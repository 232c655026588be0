// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
)

const (
	fabric4 = "cidr: 10.8.0.0/29, blockSize: 29, assignmentMode: Manual"
	fabric6 = "cidr: 'fd00:8::/120', assignmentMode: Manual, ranges: [{name: gpu, addresses: ['fd00:8::10-fd00:8::13']}]"
)

func TestDevices(t *testing.T) {
	c := newCluster(t)
	c.pools(poolManifest("pods", "cidr: 10.0.0.0/24, podNetwork: true") + poolManifest("fabric", fabric4) + poolManifest("fabric6", fabric6))
	c.apply(poolManifest("routed", "cidr: 10.9.0.0/24, vxlanMode: Always"))
	n, other := c.node("node-a", nil), c.node("node-b", nil)
	a := n.startWebhookAgent()
	if info, err := os.Stat(n.webhookSocket()); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the socket is not for root only: %v, %v", info, err)
	}

	first := n.podWithDevice("train", "allod.io/fabric,fabric6/gpu").prepare()
	if len(first.addresses) != 2 || !strings.HasSuffix(first.addresses[0], "/29") || !strings.HasPrefix(first.addresses[1], "fd00:8::1") {
		t.Fatalf("addresses %q, want one of each pool", first.addresses)
	}
	second := *first
	second.pci, second.addresses = "0000:8b:00.0", []string{"FD00:8:0::13/120"}
	if got := second.prepare().addresses; !slices.Equal(got, []string{"FD00:8:0::13/120"}) {
		t.Errorf("a static address is answered as %q", got)
	}
	c.awaitDevices("after a repeated request", first.prepareAgain(), &second)
	c.awaitDevices("at the start", first, &second)

	gone, replaced, elsewhere := n.podWithDevice("gone", "allod.io/fabric"), n.podWithDevice("replaced", "allod.io/fabric"), other.podWithDevice("far", "allod.io/fabric")
	c.deletePod(gone.pod)
	replaced.claim.Status.ReservedFor[0].UID = "another"
	elsewhere.n = n
	refused := n.podWithDevice("refused", "")
	with := func(profile string, static ...string) *device {
		d := *refused
		d.profile, d.addresses = profile, static
		return &d
	}
	for _, tt := range []struct {
		d      *device
		status int
		cause  string
	}{
		{with("allod.io/fabric,missing"), http.StatusNotFound, "IP pool missing does not exist"},
		{with("allod.io/fabric,fabric6/missing"), http.StatusBadRequest, "missing"},
		{with("allod.io/routed"), http.StatusBadRequest, "tunnel mode"},
		{with("allod.io/fabric", "10.8.0.5/24"), http.StatusBadRequest, "10.8.0.5/29"},
		{with("allod.io/fabric6", "10.0.0.5/24"), http.StatusBadRequest, "no IP pool of the profile"},
		{with("allod.io/fabric,fabric6", "fd00:8::12/120", first.addresses[0]), http.StatusConflict, "in use"},
		{gone, http.StatusNotFound, "has no pod"},
		{replaced, http.StatusConflict, "was replaced"},
		{elsewhere, http.StatusBadRequest, "is on node node-b"},
	} {
		if status, text := tt.d.ask(); status != tt.status || !strings.Contains(text, tt.cause) {
			t.Errorf("%s %q: %d %s; want %d and %q", tt.d.profile, tt.d.addresses, status, text, tt.status, tt.cause)
		}
	}
	c.awaitDevices("after the refusals", first, &second)

	addr := netip.MustParsePrefix(first.addresses[0]).Addr().String()
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, c.server.Kubeconfig(kubeconfig, c.server.AdminToken()))
	wantOutput := func(command string, words ...string) string {
		t.Helper()
		text, _ := exec.CommandContext(t.Context(), filepath.Join(binDir, "allod-agent"), append(strings.Fields(command), "--kubeconfig", kubeconfig)...).CombinedOutput()
		wantWords(t, command, strings.Join(strings.Fields(string(text)), " "), words...)
		return string(text)
	}
	const described = "device 0000:8a:00.0 of ResourceClaim train"
	wantOutput("explain pod train --verbose -n "+namespace, "has no IP address", described)
	conf := n.conf(nil, nil)
	c.runs(first.pod, n.add(conf, first.pod).Addrs()[0].String())
	wantOutput("explain pod train --verbose -n "+namespace, "names its own pools")
	wantOutput("who-has "+addr, "pod "+namespace+"/train", described)
	wantOutput("show addresses -A -o json", `"resourceClaim": "train"`)
	if text := wantOutput("check"); strings.Contains(text, addr) {
		t.Errorf("check reports the address of a running pod:\n%s", text)
	}

	n.ok("DEL", conf, first.pod)
	n.ok("GC", n.conf(nil, object{"cni.dev/valid-attachments": []object{}}), fixture.Sandbox{})
	with(first.profile, first.addresses...).release()
	c.awaitDevices("after DEL, GC and the release of another claim", first, &second)

	late := n.dialWebhook()
	first.prepareAgain()
	first.releaseOn(late)
	c.awaitDevices("after a release that was sent before the last request", first, &second)

	first.release()
	first.release()
	c.awaitDevices("after the release of one device", &second)
	fixture.Await(t, "the history has the release", func() bool { return strings.Contains(n.readJournal(), `"why":"DRA unprepare"`) }, a.logged)
	wantWords(t, "the history", n.readJournal(), `"why":"DRA prepare"`, `"resourceClaim":"train"`, `"event":"refused"`)
	for entry := range strings.Lines(n.readJournal()) {
		if strings.Contains(entry, `"event":"refused"`) {
			wantWords(t, "a refusal in the history", entry, `"why":"DRA prepare"`)
		}
	}
}

// A release is queued while the store does not accept it, and survives the agent. It does not free an address
// that the device has got again meanwhile.
func TestDeviceReleasesAreQueued(t *testing.T) {
	c := newCluster(t)
	c.pools(poolManifest("fabric", fabric4))
	n := c.node("node-a", nil)
	a := n.newAgent("--dranet-socket", n.webhookSocket())
	line := n.line()
	a.start()
	a.awaitReady()
	a.log.mayLack = true
	ends, returns := n.podWithDevice("ends", "allod.io/fabric").prepare(), n.podWithDevice("returns", "allod.io/fabric").prepare()
	awaitQueue := func(length float64) {
		t.Helper()
		fixture.Await(t, "the length of the queue", func() bool { return a.metrics("ipam_del_queue_length")[0] == length }, a.logged)
	}

	line.Die()
	ends.release()
	awaitQueue(1)
	a.kill()
	line.Close() // The write that it holds back must not arrive.
	n.lead(c.server.Config().Host, nil)
	c.deletePod(ends.pod)
	n.ok("DEL", n.conf(nil, nil), ends.pod) // Direct mode must leave the entry to the agent.
	c.awaitDevices("without the agent", ends, returns)
	a.start()
	a.awaitReady()
	c.awaitDevices("after the restart", returns)

	lift := c.freeze(v1alpha1.BlockName(c.blocks()[0].Key))
	returns.release()
	awaitQueue(1)
	if status, text := returns.ask(); status == http.StatusOK {
		t.Errorf("an address whose release is queued is answered: %s", text)
	}
	lift()
	returns = returns.prepareAgain()
	awaitQueue(0)
	c.awaitDevices("after the queued release", returns)
}

// The store loses all blocks and affinities while the agent is down. Two devices have one address in different
// address spaces.
func TestDevicesAfterLostRecords(t *testing.T) {
	c := newTwins(t)
	n, other := c.node("node-a", nil), c.node("node-b", nil)
	a := n.startWebhookAgent()
	plain, blue := n.podWithDevice("plain", "allod.io/lan").prepare(), n.podWithDevice("blue", "allod.io/lan-blue").prepare()
	plain.reportInClaim()
	blue.reportInClaim()
	c.runs(plain.pod, "10.99.0.1")
	if status, text := n.podWithDevice("mixed", "allod.io/lan-red,lan-blue").ask(); status != http.StatusBadRequest {
		t.Errorf("pools of two spaces: %d %s", status, text)
	}
	loseRecords := func() {
		a.kill()
		for _, kind := range []string{v1alpha1.KindBlock, v1alpha1.KindAffinity, v1alpha1.KindSpaceBlock, v1alpha1.KindSpaceAffinity} {
			must(t, c.kinds.Resource(v1alpha1.Resource(kind)).DeleteCollection(t.Context(), deleteNow, everything))
		}
	}

	loseRecords()
	a.start()
	a.awaitReady()
	c.awaitDevices("after the agent's start", plain, blue)
	c.awaitDevices("after repeated requests", plain.prepareAgain(), blue.prepareAgain())

	loseRecords()
	b := other.startWebhookAgent()
	for _, d := range []*device{other.podWithDevice("rival", plain.profile), other.podWithDevice("blue-rival", blue.profile)} {
		if status, text := d.ask(); status != http.StatusConflict {
			t.Errorf("another node answers %s with %d %s", d.profile, status, text)
		}
	}
	b.kill()

	must(t, c.server.ApplyFile(t.Context(), filepath.Join(moduleRoot, "manifests", "rbac", "collector.yaml")))
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, c.server.Kubeconfig(kubeconfig, n.tokenOf("allod-gc")))
	collector, err := fixture.StartMode(filepath.Join(binDir, "allod-agent"), nil, "gc", "--kubeconfig", kubeconfig, "--http-address", "127.0.0.1:0")
	must(t, err)
	defer collector.End(syscall.SIGTERM)
	c.awaitDevices("after the collector's start", plain, blue)
}
