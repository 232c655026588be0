// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/containernetworking/cni/pkg/types"
	. "github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

// The functions of this file play the kubelet, and write the ledger.

// pod is a running pod.
type pod struct {
	*lab.Pod
	refusals int // of its ADDs
}

func podOn(n *lab.Node, name string) *corev1.Pod {
	return apiserver.Pod(n.Name, metav1.ObjectMeta{Name: name})
}

// create creates a Pod object, and no sandbox.
func (c *cluster) create(ctx context.Context, object *corev1.Pod) *corev1.Pod {
	GinkgoHelper()
	return must(c.Server.CreatePod(ctx, object))
}

// start creates a Pod object and starts its sandbox.
func (c *cluster) start(ctx context.Context, n *lab.Node, object *corev1.Pod) *pod {
	GinkgoHelper()
	return must(c.tryStart(ctx, n, object))
}

func (c *cluster) tryStart(ctx context.Context, n *lab.Node, object *corev1.Pod) (*pod, error) {
	object, err := c.Server.CreatePod(ctx, object)
	if err != nil {
		return nil, err
	}
	p, err := c.attach(ctx, n, object)
	if err == nil {
		c.ledger.Added(p.CNI(), p.IPs...)
	}
	return p, err
}

// attach starts the sandbox of a Pod object, and reports its addresses in the pod's status. After a
// passing refusal it removes the sandbox, and tries a new one.
func (c *cluster) attach(ctx context.Context, n *lab.Node, object *corev1.Pod) (*pod, error) {
	p := &pod{}
	var final, earlier error
	late := fixture.Retry(ctx, func(ctx context.Context) error {
		if p.Pod, final = n.Sandbox(ctx, object); final != nil {
			return nil
		}
		refusal := p.TryAdd(ctx)
		if refusal == nil {
			return nil
		}
		if err := errors.Join(p.Del(ctx), p.Netns.Delete()); err != nil || !passes(refusal) {
			final = errors.Join(refusal, err, earlier)
			return nil
		}
		p.refusals++
		earlier = fmt.Errorf("refusal %d before that: %w", p.refusals, refusal) // The time limit may end the next attempt.
		return refusal
	})
	if err := errors.Join(late, final); err != nil {
		return nil, fmt.Errorf("pod %s on %s: %w", object.Name, n.Name, err)
	}
	if err := p.Attached(); err != nil {
		return nil, err
	}
	object.Status.Phase = corev1.PodRunning
	for _, a := range p.IPs {
		object.Status.PodIPs = append(object.Status.PodIPs, corev1.PodIP{IP: a.String()})
	}
	_, err := c.Core.CoreV1().Pods(object.Namespace).UpdateStatus(ctx, object, metav1.UpdateOptions{})
	return p, err
}

// passes reports whether the manual allows this refusal of an ADD during a change.
func passes(refusal error) bool {
	e, ok := errors.AsType[*types.Error](refusal)
	return ok && e.Code == types.ErrTryAgainLater ||
		strings.Contains(refusal.Error(), "ipam.readyFile: unknown field") || // the released plugin, and today's configuration
		poolNotActive.MatchString(refusal.Error()) // see turnNetworkOn
}

// poolNotActive matches the words of the released versions and today's.
var poolNotActive = regexp.MustCompile(`pool default-v[46]: it (has not been admitted|is not active) yet`)

// end deletes a pod with a grace period, as most pods end.
func (c *cluster) end(ctx context.Context, p *pod) error {
	if err := c.Core.CoreV1().Pods(lab.Namespace).Delete(ctx, p.Name, metav1.DeleteOptions{}); err != nil {
		return err
	}
	c.ledger.Ends(p.CNI())
	return p.Delete(ctx)
}

// lose deletes a pod without a DEL, so that the collector must release its addresses. The sandbox
// loses its interface, and with it the node's routes to the pod.
func (c *cluster) lose(ctx context.Context, p *pod) error {
	if _, err := p.Run(ctx, "ip link delete eth0"); err != nil {
		return err
	}
	c.ledger.Ends(p.CNI())
	return c.Server.DeletePod(ctx, lab.Namespace, p.Name)
}
