// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// restartAgent replaces the agent's pod, as a DaemonSet does.
func (c *cluster) restartAgent() {
	c.t.Helper()
	c.stopAgent()
	c.startAgent()
	c.awaitRunning(metav1.NamespaceSystem, c.agentPod())
}

// metrics returns the metrics of the node's agent.
func (c *cluster) metrics() (string, error) { return c.askAgent("/metrics") }

// askAgent returns a page of the node's agent, as curl on the node does.
func (c *cluster) askAgent(path string) (string, error) {
	dial := func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		err = c.net.Do(func() error {
			conn, err = new(net.Dialer).DialContext(ctx, network, address)
			return err
		})
		return conn, err
	}
	r, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet, "http://127.0.0.1:12464"+path, http.NoBody)
	if err != nil {
		return "", err
	}
	client := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	reply, err := client.Do(r)
	if err != nil {
		return "", err
	}
	defer reply.Body.Close()
	text, err := io.ReadAll(reply.Body)
	return string(text), err
}

// containers returns the IDs of the pods' containers and sandboxes in the default namespace. The
// runtime's mounts have these IDs in their names.
func (c *cluster) containers() (ids []string) {
	c.t.Helper()
	list, err := c.runtime.CRI.ListContainers(c.t.Context(), &runtimeapi.ListContainersRequest{Filter: &runtimeapi.ContainerFilter{
		LabelSelector: map[string]string{"io.kubernetes.pod.namespace": metav1.NamespaceDefault},
	}})
	must(c.t, err)
	for _, each := range list.GetContainers() {
		ids = append(ids, each.GetId(), each.GetPodSandboxId())
	}
	return ids
}

// mounted returns the host's processes, also those in containers, that have a file system of the
// given containers mounted.
func (c *cluster) mounted(processes string, containers []string) error {
	files, err := filepath.Glob(c.path("/proc", processes, "mountinfo"))
	for _, file := range files {
		text, _ := os.ReadFile(file) // the process may have just ended
		for _, id := range containers {
			if bytes.Contains(text, []byte(id)) {
				command, _ := os.ReadFile(filepath.Join(filepath.Dir(file), "cmdline"))
				err = errors.Join(err, fmt.Errorf("%q has a mount of %s", bytes.ReplaceAll(command, []byte{0}, []byte{' '}), id))
			}
		}
	}
	return err
}

// unmounted fails if a process still has a file system of the containers after the host has
// unmounted it. It does not wait, because the kernel would remove the copy as soon as the runtime
// removes the directory.
func (c *cluster) unmounted(containers []string) {
	c.t.Helper()
	if len(containers) == 0 {
		c.t.Error("no container was there")
	}
	await(c.t, "the host has unmounted the containers", func() error { return c.mounted("1", containers) })
	if err := c.mounted("[0-9]*", containers); err != nil {
		c.t.Error(err)
	}
}
