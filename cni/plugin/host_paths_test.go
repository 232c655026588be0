// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/hostpaths"
)

// installedAt returns a node whose pod network names its own socket.
func installedAt(t *testing.T) *hostpaths.Installation {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"allod":            "",
		hostpaths.File:     fmt.Sprintf(`{"cniConfDir": %q, "own": [{"key": "datastore.kubeconfig", "path": "/own/kubeconfig"}]}`, dir),
		"05-host.conf":     `{"ipam": {"type": "allod", "socket": "/unused", "datastore": {"path": "/own/ipam.db"}}}`,
		"10-pods.conflist": `{"plugins": [{"ipam": {"type": "allod", "socket": "/own/socket", "readyFile": "/only-its-own"}}]}`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return findInstallation(dir)
}

// serveWithPaths returns the configuration that has reached a backend, or nil.
func serveWithPaths(t *testing.T, c call, fields string) (seen *Conf, _ error) {
	t.Helper()
	c.containerID, c.ifName = "c1", "net1"
	c.stdin = []byte(`{"cniVersion": "1.1.0", "name": "lan", "cni.dev/valid-attachments": [], "prevResult": {"ips": [{"address": "10.0.0.1/24"}]}, "ipam": {"type": "allod", ` + fields + `}}`)
	err := Plugin{Backend: func(_ context.Context, c Conf) (agentapi.Backend, error) {
		c.Raw, seen = nil, &c
		return nil, errors.New("no backend")
	}}.serve(t.Context(), c)
	return seen, err
}

func TestPodNetworkNamesOnlyPathsOfItsNode(t *testing.T) {
	const all = `"agentBinary": "/other", "socket": "/other", "lockFile": "/other", "stateDir": "/other", "readyFile": "/other", "datastore": {"path": "/other", "kubeconfig": "/other"}`
	for _, verb := range []string{"ADD", "CHECK", "DEL", "GC", "STATUS"} {
		for _, args := range []string{"", "K8S_POD_NAMESPACE=shop"} {
			c := call{verb: verb, args: args, node: installedAt(t)}
			got, err := serveWithPaths(t, c, all)
			if got == nil || strings.Contains(fmt.Sprint(*got), "/other") || got.Socket != "/own/socket" || got.Datastore.Kubeconfig != "/own/kubeconfig" {
				t.Errorf("%s: %+v, %v", verb, got, err)
			}
			if got, err = serveWithPaths(t, c, `"datastore": {"path": "/other"}`); got != nil || (err != nil) != (verb == "ADD" || verb == "GC") {
				t.Errorf("%s with another store: %+v, %v", verb, got, err)
			}
			if got, err = serveWithPaths(t, c, `"datastore": {"path": "/own/ipam.db"}`); got == nil || got.Datastore.Path != "/own/ipam.db" {
				t.Errorf("%s with a store of the CNI directory: %+v, %v", verb, got, err)
			}
		}
	}
	if _, err := serveWithPaths(t, call{verb: "DEL", node: installedAt(t)}, `"datastore": {"path": "relative"}`); err != nil {
		t.Errorf("DEL with an invalid path: %v", err)
	}
	for name, c := range map[string]call{
		"podman":          {verb: "DEL", args: "K8S_POD_NAME=web", node: installedAt(t)},
		"no installation": {verb: "DEL", args: "K8S_POD_NAMESPACE=shop", node: findInstallation(t.TempDir())},
	} {
		if got, err := serveWithPaths(t, c, all); got == nil || got.AgentBinary != "/other" {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}

// GC and STATUS are about no container, so their arguments do not prove that podman calls.
func TestCallsWithoutAContainerAreAlwaysConfined(t *testing.T) {
	for _, verb := range []string{"GC", "STATUS"} {
		got, err := serveWithPaths(t, call{verb: verb, args: "IgnoreUnknown=1", node: installedAt(t)}, `"agentBinary": "/other"`)
		if got == nil || got.AgentBinary != "" {
			t.Errorf("%s: %+v, %v", verb, got, err)
		}
	}
}

func TestEmbeddedStoreGetsNoPathOfTheCluster(t *testing.T) {
	node := installedAt(t)
	node.Own = append(node.Own, hostpaths.Path{Key: hostpaths.StateDir, Value: "/own/state"})
	got, err := serveWithPaths(t, call{verb: "ADD", node: node}, `"stateDir": "/other", "datastore": {"path": "/own/ipam.db"}`)
	if got == nil || got.StateDir != "" {
		t.Errorf("got %+v, %v", got, err)
	}
}
