// SPDX-License-Identifier: Apache-2.0

//go:build integration

package movein

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/tools/cache"

	"github.com/allod/allod/test/fixture"
)

const (
	ofMoves = "app.kubernetes.io/component=migrate"
	// oldImage stands for a version without the command: cobra ends it with a usage error.
	oldImage = "allod:old"
)

// runPodsOfMoves runs each pod that a move creates, until the cluster ends.
func (c *cluster) runPodsOfMoves() {
	_, informer := cache.NewInformerWithOptions(cache.InformerOptions{
		ObjectType: &corev1.Pod{},
		ListerWatcher: cache.NewFilteredListWatchFromClient(c.Core.CoreV1().RESTClient(), "pods", "", func(o *metav1.ListOptions) {
			o.LabelSelector, o.FieldSelector = ofMoves, fields.OneTermEqualSelector("status.phase", "Pending").String()
		}),
		Handler: cache.ResourceEventHandlerFuncs{AddFunc: func(o any) {
			object := o.(*corev1.Pod).DeepCopy()
			c.background(func() { c.node(object.Spec.NodeName).run(object) })
		}},
	})
	c.background(func() { informer.RunWithContext(c.ctx) })
}

// run runs the one container of a pod, and reports its end.
func (n *node) run(object *corev1.Pod) {
	end := &corev1.ContainerStateTerminated{}
	if object.Spec.HostNetwork {
		n.cri.add(string(object.UID), object)
		end.ExitCode, end.Message = n.exec(n.Netns, object)
		n.cri.sandboxes.Delete(string(object.UID))
	} else {
		var p *pod
		if fixture.Retry(n.c.ctx, func(context.Context) (err error) { // as a kubelet repeats an ADD
			p, err = n.attach(object)
			return err
		}) != nil {
			return
		}
		end.ExitCode, end.Message = n.exec(p.Netns, object)
		p.detach()
	}
	if object.Status.Phase = corev1.PodSucceeded; end.ExitCode != 0 {
		object.Status.Phase = corev1.PodFailed
	}
	object.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: object.Spec.Containers[0].Name, State: corev1.ContainerState{Terminated: end}}}
	_, _ = n.c.Core.CoreV1().Pods(object.Namespace).UpdateStatus(n.c.ctx, object, metav1.UpdateOptions{}) // the cluster may have ended
}

// exec runs the container's command in a namespace. The host's files are the machine's.
func (n *node) exec(ns *fixture.Netns, object *corev1.Pod) (code int32, message string) {
	container, report := object.Spec.Containers[0], n.path(object.Name+".report")
	args := slices.Clone(container.Args)
	for i, arg := range args {
		args[i] = cmp.Or(map[string]string{"/host-root": "/", container.TerminationMessagePath: report}[arg], arg)
	}
	switch {
	case container.Image == oldImage:
		args[1] = "unknown"
	case args[1] == "probe":
		args = append(args, "--timeout", n.c.probeTimeout)
	}
	var log fixture.Log
	cmd := exec.CommandContext(n.c.ctx, n.c.Operator.Binary, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}, &log, &log
	for _, e := range container.Env {
		if e.ValueFrom != nil {
			e.Value = map[string]string{"spec.nodeName": n.Name, "metadata.uid": string(object.UID)}[e.ValueFrom.FieldRef.FieldPath]
		}
		cmd.Env = append(cmd.Env, e.Name+"="+e.Value)
	}
	if breaks := n.c.breaks.Load(); breaks != nil && (*breaks)(n) {
		// A task prints a line after each write. A pipe without a reader kills it at the first line.
		r, w, err := os.Pipe()
		Expect(errors.Join(err, r.Close())).To(Succeed())
		defer w.Close()
		cmd.Stdout = w
	}
	Expect(ns.Do(cmd.Start)).To(Or(Succeed(), MatchError(context.Canceled)))
	if cmd.Wait() != nil && cmd.ProcessState == nil {
		return 1, "not started"
	}
	if status := cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signaled() {
		return 128 + int32(status.Signal()), ""
	}
	text, _ := os.ReadFile(report)
	_ = os.Remove(report)
	if out := strings.TrimSpace(log.String()); out != "" {
		GinkgoWriter.Printf("%s, %s:\n%s\n", n.Name, container.Name, out)
	}
	return int32(cmd.ProcessState.ExitCode()), cmp.Or(string(text), log.String())
}
