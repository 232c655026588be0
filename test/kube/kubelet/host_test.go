// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/containerd"
	"github.com/allod/allod/test/kube/apiserver"
)

const (
	nodeName  = "node-a"
	staticDir = "/var/lib/kubelet/manifests"
	confDir   = containerd.CNIConfDir
	binDir    = containerd.CNIBinDir
	readyFile = "/run/allod/network-ready"
)

//go:embed kubelet.yaml
var kubeletConfig []byte

// host is a machine with a containerd and a kubelet.
type host struct {
	t       testing.TB
	net     fixture.Station // its name is the name of the node
	runtime *containerd.Server
	kubelet *fixture.Process
}

// newNetns makes a namespace, and removes it after the test.
func newNetns(t testing.TB, name string) *fixture.Netns {
	t.Helper()
	n, err := workspace.NewNetns(name)
	must(t, err)
	t.Cleanup(func() { must(t, n.Delete()) })
	return n
}

// alone returns the network of a node whose cable leads nowhere.
func alone(t testing.TB) fixture.Station {
	t.Helper()
	s := fixture.Station{Netns: newNetns(t, nodeName)}
	must(t, fixture.Cable(s.Netns, "eth0", newNetns(t, "wire"), "eth0"))
	for _, p := range []netip.Prefix{netip.MustParsePrefix("192.0.2.10/24"), netip.MustParsePrefix("2001:db8::10/64")} {
		must(t, s.AddAddr("eth0", p))
		s.IPs = append(s.IPs, p.Addr())
	}
	return s
}

// newHost starts a machine whose kubelet joins the cluster, and removes it after the test. run
// is the directory of the runtime's socket, and bin and nri are those of [containerd.Config].
func newHost(t testing.TB, s *apiserver.Server, e *egress, net fixture.Station, run, bin string, nri bool) *host {
	t.Helper()
	runtime, err := containerd.StartHost(t.Context(), workspace, containerd.Config{Node: net.Netns, Shared: []string{programs.Root}, Bin: bin, Run: run, NRI: nri})
	must(t, err)
	t.Cleanup(func() { must(t, runtime.Stop()) })
	h := &host{t: t, net: net, runtime: runtime}
	h.connect(s)
	for _, name := range mainPlugins {
		text, err := os.ReadFile(filepath.Join(programs.Plugins, name))
		must(t, err)
		must(t, os.WriteFile(h.path(binDir, name), text, 0o755))
	}
	must(t, os.MkdirAll(h.path(staticDir), 0o755))
	config := slices.Concat(kubeletConfig, []byte("containerRuntimeEndpoint: unix://"+run+"/containerd.sock\n"))
	must(t, os.WriteFile(h.path("/var/lib/kubelet/config.yaml"), config, 0o600))
	h.credential(s)
	h.acceptAPIServer(e)
	h.importImage(release.archive) // before the kubelet, which would pull the image for a DaemonSet
	h.startKubelet()
	t.Cleanup(func() {
		h.kubelet.Kill()
		text, err := os.ReadFile(h.runtime.LogFile())
		must(t, errors.Join(err, os.WriteFile(filepath.Join(t.ArtifactDir(), "containerd-"+net.Name+".log"), text, 0o600)))
		if t.Failed() {
			t.Logf("kubelet:\n%s\ncontainerd:\n%s", h.kubelet.LastLines(40), h.runtime.Log())
		}
	})
	return h
}

// importImage gives the host the image archive of a release.
func (h *host) importImage(path string) {
	h.t.Helper()
	archive, err := os.Open(path)
	must(h.t, err)
	defer archive.Close()
	must(h.t, h.runtime.Import(h.t.Context(), release.image, archive))
}

// path returns a path of the host as the test sees it.
func (h *host) path(elem ...string) string {
	return filepath.Join(append([]string{h.runtime.Root()}, elem...)...)
}

// connect connects the host to the API server. The server has two addresses there: its own, and
// the address of the Service, as with kube-proxy.
func (h *host) connect(s *apiserver.Server) {
	h.t.Helper()
	must(h.t, h.net.AddAddr("lo", netip.MustParsePrefix("10.96.0.1/32")))
	u, err := url.Parse(s.Config().Host)
	must(h.t, err)
	for _, address := range []string{u.Host, "10.96.0.1:443"} {
		stop, err := h.net.Forward(context.WithoutCancel(h.t.Context()), address, u.Host)
		must(h.t, err)
		h.t.Cleanup(stop)
	}
}

// credential gives the kubelet a credential for this node only.
func (h *host) credential(s *apiserver.Server) {
	h.t.Helper()
	path := h.path("/var/lib/kubelet/kubeconfig")
	must(h.t, s.Kubeconfig(path, s.AdminToken()))
	c, err := clientcmd.LoadFromFile(path)
	must(h.t, err)
	for _, who := range c.AuthInfos {
		who.Impersonate, who.ImpersonateGroups = "system:node:"+h.net.Name, []string{"system:nodes"}
	}
	must(h.t, clientcmd.WriteToFile(*c, path))
}

// acceptAPIServer lets the API server reach the kubelet.
func (h *host) acceptAPIServer(e *egress) {
	h.t.Helper()
	e.addNode(h.net)
	certificate, err := os.ReadFile(e.certificateFile())
	must(h.t, err)
	must(h.t, os.WriteFile(h.path("/var/lib/kubelet/client-ca.crt"), certificate, 0o600))
}

func (h *host) startKubelet() {
	h.t.Helper()
	// The host sees the kubelet's binary at its path on the machine.
	cmd := h.runtime.Command(h.t.Context(), kubeletBinary, "--config=/var/lib/kubelet/config.yaml", "--kubeconfig=/var/lib/kubelet/kubeconfig",
		"--hostname-override="+h.net.Name, fmt.Sprintf("--node-ip=%s,%s", h.net.IP(fixture.IPv4), h.net.IP(fixture.IPv6)), "--cgroup-root="+h.runtime.Cgroup, "--v=2")
	log, err := os.CreateTemp(h.t.ArtifactDir(), "kubelet-"+h.net.Name+"-*.log")
	must(h.t, err)
	must(h.t, log.Close())
	h.kubelet, err = fixture.Launch(cmd, log.Name())
	must(h.t, err)
}
