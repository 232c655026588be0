// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/containernetworking/cni/libcni"

	"github.com/allod/allod/internal/manifest"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

const samples = "../../manifests/samples/"

// poolsOf reads the pools of a manifest, by name.
func poolsOf(t *testing.T, path string) map[string]pool.Pool {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	objects, _, err := manifest.Read(f, nil)
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	pools := map[string]pool.Pool{}
	for _, o := range objects {
		if p, ok := o.(*v1alpha1.IPPool); ok {
			if pools[p.Name], err = p.Pool(); err != nil {
				t.Fatalf("%s: %v", path, err)
			}
		}
	}
	if len(pools) == 0 {
		t.Fatalf("%s: no pool", path)
	}
	return pools
}

// Each network for podman names one pool, and each pool has a network.
func TestPodmanSamples(t *testing.T) {
	pools := poolsOf(t, samples+"podman/pools.yaml")
	files, err := filepath.Glob(samples + "podman/etc/cni/net.d/*.conflist")
	if err != nil || len(files) != len(pools) {
		t.Fatalf("%d networks for %d pools, %v", len(files), len(pools), err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := checkNetwork(text); err != nil {
			t.Errorf("%s: %v", file, err)
		}
		list, err := libcni.NetworkConfFromBytes(text)
		if err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		if list.CNIVersion != "1.0.0" {
			t.Errorf("%s has cniVersion %s: Debian 12's plugins know none after 1.0.0", file, list.CNIVersion)
		}
		var main struct {
			IPAM struct {
				Pools []string `json:"ipv4Pools"`
			} `json:"ipam"`
		}
		if err := json.Unmarshal(list.Plugins[0].Bytes, &main); err != nil {
			t.Fatal(err)
		}
		if len(main.IPAM.Pools) != 1 {
			t.Fatalf("%s names the pools %q, want one", file, main.IPAM.Pools)
		}
		if !slices.ContainsFunc(list.Plugins, func(p *libcni.PluginConfig) bool {
			return p.Network.Type == "firewall" && strings.Contains(string(p.Bytes), `"ingressPolicy":"same-bridge"`)
		}) {
			t.Errorf("%s: containers of the other network reach this one: both need the firewall's ingressPolicy", file)
		}
		p, ok := pools[main.IPAM.Pools[0]]
		if !ok || p.Spec.AssignmentMode != pool.Manual || !p.HasGateway() {
			t.Errorf("%s names the pool %s: %+v; want one with a gateway that other networks leave alone", file, main.IPAM.Pools[0], p.Spec)
		}
		delete(pools, p.Name)
	}
	if len(pools) > 0 {
		t.Errorf("no network names %v", pools)
	}
}

// Podman 5 has no CNI, and fails at every command if its configuration asks for CNI. It ignores the networks.
func TestPodmanSampleInstallsOnlyNetworks(t *testing.T) {
	dirs, err := filepath.Glob(samples + "podman/etc/*")
	if err != nil || !slices.Equal(dirs, []string{samples + "podman/etc/cni"}) {
		t.Errorf("the sample installs %q, %v", dirs, err)
	}
}

// The sample pool of a cluster serves the network that the DaemonSet installs.
func TestClusterSample(t *testing.T) {
	for name, p := range poolsOf(t, samples+"pools.yaml") {
		if p.Spec.AssignmentMode != pool.Automatic || !p.HasGateway() || p.Spec.Disabled {
			t.Errorf("%s: %+v", name, p.Spec)
		}
	}
}
