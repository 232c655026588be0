// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"

	"github.com/containernetworking/plugins/pkg/ns"
	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
)

// enforcerName is the name of the enforcer's DaemonSet and of its account.
const enforcerName = "allod-network-policy"

// runDir is the directory of a node that its enforcer sees as /run.
const runDir = "run"

// InstallEnforcer applies manifests/enforcer. It starts no pod.
func (l *Lab) InstallEnforcer(ctx context.Context) error {
	dir := filepath.Join(l.Root, "manifests", "enforcer")
	return l.Server.ApplyFile(ctx, filepath.Join(dir, "rbac.yaml"), filepath.Join(dir, "daemonset.yaml"))
}

// DeleteEnforcerDaemonSet deletes the DaemonSet of InstallEnforcer. It stops no pod.
func (l *Lab) DeleteEnforcerDaemonSet(ctx context.Context) error {
	return l.Core.AppsV1().DaemonSets(metav1.NamespaceSystem).Delete(ctx, enforcerName, metav1.DeleteOptions{})
}

// NRISocket returns the path at which a test can serve the NRI socket of the node's enforcer.
func (n *Node) NRISocket() string { return n.path(filepath.Join(runDir, "nri", "nri.sock")) }

// StartEnforcer starts "allod-agent network-policy" with further environment variables, and returns when it
// listens. The first call also creates its Pod object, which needs InstallEnforcer. A later call stops the
// running process first, as an update does.
func (n *Node) StartEnforcer(ctx context.Context, env ...string) error {
	if n.Enforcer == nil {
		if err := n.prepareEnforcer(ctx); err != nil {
			return fmt.Errorf("enforcer of %s: %w", n.Name, err)
		}
	} else if err := n.Enforcer.Stop(); err != nil {
		return err
	}
	n.Enforcer.Env = append([]string{"ALLOD_NAMESPACE=" + metav1.NamespaceSystem, "ALLOD_CALL_LOG=/run/network-policy.calls"}, env...)
	return n.Enforcer.Start()
}

// prepareEnforcer makes the enforcer's files, its Pod object and its Daemon.
func (n *Node) prepareEnforcer(ctx context.Context) error {
	if err := fixture.NeedFiles(n.lab.Bin, "make build", "kube-network-policies"); err != nil {
		return err
	}
	run := n.path(runDir)
	for _, dir := range []string{"bin", "nri"} {
		if err := os.MkdirAll(filepath.Join(run, dir), 0o700); err != nil {
			return err
		}
	}
	token, err := n.lab.Server.NodeToken(ctx, metav1.NamespaceSystem, enforcerName, n.Name)
	if err != nil {
		return err
	}
	if err := n.Line.Kubeconfig(filepath.Join(run, "kubeconfig"), token); err != nil {
		return err
	}

	set, err := n.lab.Core.AppsV1().DaemonSets(metav1.NamespaceSystem).Get(ctx, enforcerName, metav1.GetOptions{})
	if err != nil {
		return err
	}
	pod := &corev1.Pod{ObjectMeta: set.Spec.Template.ObjectMeta, Spec: set.Spec.Template.Spec}
	pod.Name, pod.Spec.NodeName = enforcerName+"-"+n.Name, n.Name
	if _, err := n.lab.Core.CoreV1().Pods(set.Namespace).Create(ctx, pod, metav1.CreateOptions{}); err != nil {
		return err
	}
	if err := n.lab.publishIPs(ctx, set.Namespace, pod.Name, n.IPs); err != nil { // With hostNetwork a pod has the IPs of its node.
		return err
	}

	n.Enforcer = n.lab.newDaemon(enforcerContainer{n}, run, "network-policy", "--node-name", n.Name, "--kubeconfig", "/run/kubeconfig")
	n.Enforcer.Binary = "/run/bin/allod-agent"
	return nil
}

// enforcerContainer is the place of a node's enforcer. As in the DaemonSet, programs have the node's network
// and only the capability NET_ADMIN. Their /run is a directory of the node, so kube-network-policies cannot
// connect to the NRI socket of the machine's own container runtime.
type enforcerContainer struct{ node *Node }

func (c enforcerContainer) Do(fn func() error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread ends with the goroutine
		if err := c.enter(); err != nil {
			done <- fmt.Errorf("enter the container of the enforcer of %s: %w", c.node.Name, err)
			return
		}
		done <- fn()
	}()
	return <-done
}

func (c enforcerContainer) enter() error {
	network, err := ns.GetNS(c.node.Path)
	if err != nil {
		return err
	}
	defer network.Close()
	if err := network.Set(); err != nil {
		return err
	}

	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		return fmt.Errorf("unshare the mounts: %w", err)
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("make the mounts private: %w", err)
	}
	// Without its other capabilities, root may be unable to reach the programs in another user's clone.
	run := c.node.path(runDir)
	if err := unix.Mount(c.node.lab.Bin, filepath.Join(run, "bin"), "", unix.MS_BIND, ""); err != nil {
		return fmt.Errorf("mount /run/bin: %w", err)
	}
	if err := unix.Mount(run, "/run", "", unix.MS_BIND|unix.MS_REC, ""); err != nil {
		return fmt.Errorf("mount /run: %w", err)
	}

	for capability := range uintptr(64) {
		if capability == unix.CAP_NET_ADMIN {
			continue
		}
		// EINVAL means that the kernel has no such capability.
		if err := unix.Prctl(unix.PR_CAPBSET_DROP, capability, 0, 0, 0); err != nil && !errors.Is(err, unix.EINVAL) {
			return fmt.Errorf("drop capability %d: %w", capability, err)
		}
	}
	return nil
}

// PolicyCondition reads the condition NetworkPolicyEnforced from the node's NodeReport. It returns the zero
// value if the report has no such condition.
func (n *Node) PolicyCondition(ctx context.Context) (metav1.Condition, error) {
	report, err := n.Report(ctx)
	if err != nil {
		return metav1.Condition{}, err
	}
	if c := meta.FindStatusCondition(report.Status.Conditions, v1alpha1.ConditionNetworkPolicyEnforced); c != nil {
		return *c, nil
	}
	return metav1.Condition{}, nil
}
