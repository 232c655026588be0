// SPDX-License-Identifier: Apache-2.0

//go:build integration

package cri

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/containerd"
)

// containerd tells its CNI directories, and the configuration that it has loaded.
func TestRuntimeNetwork(t *testing.T) {
	confDir := t.TempDir()
	server := containerd.New(t, workspace, containerd.Config{CNIConf: confDir, CNIBin: plugins})
	runtime, err := sweep.NewRuntime(server.Socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = runtime.Close() })
	sweeper := &sweep.Sweeper{Runtimes: []sweep.Source{runtime}, OwnPod: agentUID}
	if _, err := sweeper.Network(t.Context()); !errors.Is(err, sweep.ErrUnproven) {
		t.Errorf("before the runtime has proved to run the node's pods: %v, want ErrUnproven", err)
	}
	if _, err := server.RunPod(t.Context(), containerd.Pod{Namespace: "kube-system", Name: "agent", UID: agentUID}); err != nil {
		t.Fatal(err)
	}
	if _, err := sweeper.Sandboxes(t.Context()); err != nil {
		t.Fatal(err)
	}

	got, err := sweeper.Network(t.Context())
	if err != nil || got.ConfDir != confDir || !slices.Equal(got.BinDirs, []string{plugins}) {
		t.Fatalf("%+v, %v; want the directories %s and %s", got, err, confDir, plugins)
	}
	if got.NotReady == "" || got.LoadError == "" || got.Config != nil {
		t.Errorf("with an empty directory: %+v", got)
	}

	const list = `{"cniVersion":"1.0.0","name":"net","plugins":[{"type":"ptp"}]}`
	if err := os.WriteFile(filepath.Join(confDir, "10-net.conflist"), []byte(list), 0o600); err != nil {
		t.Fatal(err)
	}
	fixture.Await(t, "containerd has loaded the configuration", func() bool {
		got, err = sweeper.Network(t.Context())
		return string(got.Config) == list && got.NotReady == "" && got.LoadError == ""
	}, func() string { return fmt.Sprintf("%+v, %v", got, err) })
	if !got.CallsLoopback {
		t.Error("containerd does not list the plugin loopback")
	}
}
