// SPDX-License-Identifier: Apache-2.0

//go:build integration

package fleet

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
)

// pollInterval is short enough to measure the time of a join.
const pollInterval = 10 * time.Millisecond

// node is a machine with the daemon of the network and one pod.
type node struct {
	fixture.Station
	c      *cluster
	number int
	dir    string
	lease  *coordinationv1.Lease
	daemon *fixture.Process // nil without a network
	pod    fixture.Station
}

// bootNode adds a machine that reaches the API server, and has no Node object yet.
func (c *cluster) bootNode() *node {
	c.numbered++
	id := fmt.Sprint(c.id(), "-", c.numbered)
	n := &node{c: c, number: c.numbered, dir: filepath.Join(c.work.Dir, id)}
	c.must(os.Mkdir(n.dir, 0o700))
	host, err := c.work.NewNetns(id)
	c.must(err)
	n.pod.Netns, err = c.work.NewNetns(id + "-pod")
	c.must(err)
	n.Station, err = c.underlay.Join(c.Context(), host, fixture.IPv4)
	c.must(err)
	n.Name = fmt.Sprintf("node-%03d.example.internal", n.number)
	stop, err := n.Forward(context.Background(), c.line.Addr, c.line.Addr)
	c.must(err)
	c.Cleanup(func() {
		n.daemon.Kill()
		stop()
	})
	c.must(c.network.prepare(n))
	c.nodes = append(c.nodes, n)
	return n
}

func (n *node) path(name string) string { return filepath.Join(n.dir, name) }

// start starts the daemon of the network, and then the first pod.
func (n *node) start() error {
	if err := n.startDaemon(); err != nil {
		return err
	}
	if err := n.becomeReady(); err != nil {
		return err
	}
	pod, err := n.createPod(metav1.NamespaceDefault, "web", corev1.PodTemplateSpec{
		Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: "registry.example/web:1.2.3"}}},
	})
	if err != nil {
		return err
	}
	if err := n.attach(pod); err != nil {
		return err
	}
	return n.reportRunning(pod, n.pod.IPs[0])
}

// attach gives the pod its IP, at which it answers probes.
func (n *node) attach(pod *corev1.Pod) error {
	if !n.c.hasNetwork() {
		n.pod.IPs = fixture.IPs{n.podCIDR().Addr().Next()}
		return nil
	}
	list, pluginDirs, err := n.c.network.readCNI(n)
	if err != nil {
		return err
	}
	var warnings bytes.Buffer
	runtime := fixture.NewRuntime(n.Netns, append(pluginDirs, programs.Plugins), n.path("results"), &warnings)
	sandbox := fixture.Sandbox{ContainerID: fixture.Digest(pod.Name), Netns: n.pod.Path, Namespace: pod.Namespace, Pod: pod.Name, UID: string(pod.UID)}
	// While all nodes start on one machine, an ADD can run out of time.
	if err := fixture.Retry(n.c.Context(), func(ctx context.Context) error {
		warnings.Reset()
		if _, err := runtime.Add(ctx, list, sandbox); err != nil {
			return errors.Join(err, runtime.Del(ctx, list, sandbox))
		}
		return nil
	}); err != nil {
		return err
	}
	if warnings.Len() > 0 {
		return fmt.Errorf("the plugins of %s have warned, so this may not be the ADD of a healthy node: %s", n.Name, &warnings)
	}
	prefixes, err := n.pod.Addrs("eth0")
	if err != nil {
		return err
	}
	n.pod.IPs = fixture.IPs{prefixes[0].Addr()}
	stop, err := n.pod.Echo(n.pod.IPs...)
	if err == nil {
		n.c.Cleanup(stop)
	}
	return err
}

// startDaemon creates the pod of the DaemonSet, and returns when the node can take other pods.
func (n *node) startDaemon() error {
	set := n.c.daemon
	pod, err := n.createPod(set.Namespace, set.Name, set.Spec.Template)
	if err != nil {
		return err
	}
	if n.c.hasNetwork() {
		if err := n.launchDaemon(pod); err != nil {
			return err
		}
	}
	return n.reportRunning(pod, n.IPs[0])
}

func (n *node) launchDaemon(pod *corev1.Pod) error {
	cmd, readyFile, err := n.c.network.initialize(n, pod)
	if err != nil {
		return err
	}
	if err := os.RemoveAll(readyFile); err != nil {
		return err
	}
	if n.daemon, err = fixture.LaunchIn(n.Netns, cmd, n.path("daemon.log")); err != nil {
		return err
	}
	for deadline := time.After(fixture.Patience); ; {
		if _, err := os.Stat(readyFile); err == nil {
			return nil
		}
		select {
		case <-time.After(pollInterval):
		case <-n.daemon.Done():
			return n.daemon.Ended()
		case <-deadline:
			return fmt.Errorf("%s is not ready:\n%s", n.Name, n.daemon.LastLines(20))
		}
	}
}

// stopDaemon ends the daemon as a kubelet does, and deletes its pod.
func (n *node) stopDaemon() error {
	if n.daemon != nil {
		used, err := fixture.CPUTime(n.daemon.PID)
		if err := errors.Join(err, syscall.Kill(n.daemon.PID, syscall.SIGTERM)); err != nil {
			return err
		}
		n.c.endedCPU.Add(int64(used))
		<-n.daemon.Done()
	}
	return n.deletePod(n.c.daemon.Namespace, n.c.daemon.Name)
}

func (n *node) restart() error {
	if err := n.stopDaemon(); err != nil {
		return err
	}
	return n.startDaemon()
}

// remove takes the machine away, and deletes its objects.
func (n *node) remove() error {
	return errors.Join(n.stopDaemon(), n.deletePod(metav1.NamespaceDefault, "web"), n.unregister())
}

// awaitPathTo returns when the node gets an answer from the pod of another node.
func (n *node) awaitPathTo(other *node) (err error) {
	if !n.c.hasNetwork() {
		return nil
	}
	for start := time.Now(); time.Since(start) < fixture.Patience; {
		ctx, cancel := context.WithTimeout(n.c.Context(), 2*pollInterval)
		if _, err = fixture.Small.Try(ctx, n.Netns, fixture.EchoAt(other.pod.IPs[0])); err == nil {
			cancel()
			return nil
		}
		<-ctx.Done()
		cancel()
	}
	return fmt.Errorf("%s: %w:\n%s", n.c.id(), err, n.daemon.LastLines(20))
}

func (n *node) hasRouteTo(other *node) bool {
	if !n.c.hasNetwork() {
		return false
	}
	routes, err := n.Routes(n.c.network.tunnelLink())
	n.c.must(err)
	return slices.ContainsFunc(routes, func(r fixture.Route) bool { return r.Dst.Contains(other.pod.IPs[0]) })
}
