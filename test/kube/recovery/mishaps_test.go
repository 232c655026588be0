// SPDX-License-Identifier: Apache-2.0

//go:build integration

package recovery

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// mishap is what happens to all objects of a kind.
type mishap string

const (
	deleted mishap = "is deleted"
	// Objects are overwritten with their copies, status included. Younger objects are deleted.
	restored mishap = "is restored from an older copy"
	// Objects are deleted and created again with their present content, as a backup tool does.
	recreated mishap = "is created again without UID and status"
)

const (
	kindNode = "Node"
	// everyKind stands for allodKinds. If it is deleted, so are the CRDs.
	everyKind = "everything of Allod"
)

var allodKinds = []string{
	v1alpha1.KindPool, v1alpha1.KindBlock, v1alpha1.KindAffinity, v1alpha1.KindHandle,
	v1alpha1.KindReservation, v1alpha1.KindConfiguration, v1alpha1.KindTunnelEndpoint,
}

// objects has copies of objects by kind.
type objects map[string][]unstructured.Unstructured

func (c *cluster) client(kind string) dynamic.ResourceInterface {
	if kind == kindNode {
		return c.Kinds.Resource(corev1.SchemeGroupVersion.WithResource("nodes"))
	}
	return c.Kinds.Resource(v1alpha1.Resource(kind))
}

// expandKind returns the kinds that kind stands for, in a random order.
func (c *cluster) expandKind(kind string) []string {
	if kind != everyKind {
		return []string{kind}
	}
	kinds := slices.Clone(allodKinds)
	c.random.Shuffle(len(kinds), func(i, j int) { kinds[i], kinds[j] = kinds[j], kinds[i] })
	return kinds
}

func (c *cluster) copyObjects(ctx context.Context, kind string) objects {
	GinkgoHelper()
	copies := objects{}
	for _, k := range c.expandKind(kind) {
		copies[k] = must(c.client(k).List(ctx, metav1.ListOptions{})).Items
		Expect(copies[k]).NotTo(BeEmpty(), "objects of the kind %s", k)
	}
	return copies
}

// cause lets the mishap happen. backup is the older copy.
func (c *cluster) cause(ctx context.Context, m mishap, kind string, backup objects) {
	GinkgoHelper()
	present := c.copyObjects(ctx, kind)
	switch {
	case m == restored:
		for _, k := range c.expandKind(kind) {
			c.restore(ctx, k, present[k], backup[k])
		}
	case kind == kindNode:
		c.registerNodesAgain(ctx, m)
	case m == deleted && kind == everyKind:
		c.reinstallCRDs(ctx)
	default:
		for _, k := range c.expandKind(kind) {
			for _, o := range present[k] {
				c.forceDelete(ctx, k, o)
			}
		}
		if m == deleted {
			return
		}
		for _, k := range c.expandKind(kind) {
			for _, o := range present[k] {
				c.createCopy(ctx, k, o)
			}
		}
	}
}

// forceDelete overrides what protects an object: the admission policy and finalizers.
func (c *cluster) forceDelete(ctx context.Context, kind string, o unstructured.Unstructured) {
	GinkgoHelper()
	patch := func(metadata string) error {
		_, err := c.client(kind).Patch(ctx, o.GetName(), types.MergePatchType, fmt.Appendf(nil, `{"metadata": %s}`, metadata), metav1.PatchOptions{})
		return err
	}
	succeedOrBeGone := Or(Succeed(), Satisfy(apierrors.IsNotFound))
	Expect(patch(`{"annotations": {"ipam.allod.io/allow-deletion": "true"}}`)).To(succeedOrBeGone)
	Expect(c.client(kind).Delete(ctx, o.GetName(), metav1.DeleteOptions{})).To(succeedOrBeGone)
	if len(o.GetFinalizers()) > 0 {
		Expect(patch(`{"finalizers": null}`)).To(succeedOrBeGone)
	}
}

// createCopy leaves an object alone that Allod has created again meanwhile, as Velero does.
func (c *cluster) createCopy(ctx context.Context, kind string, original unstructured.Unstructured) {
	GinkgoHelper()
	o := original.DeepCopy()
	delete(o.Object, "metadata")
	delete(o.Object, "status")
	o.SetName(original.GetName())
	o.SetLabels(original.GetLabels())
	o.SetAnnotations(original.GetAnnotations())
	_, err := c.client(kind).Create(ctx, o, metav1.CreateOptions{})
	Expect(err).To(Or(Succeed(), Satisfy(apierrors.IsAlreadyExists)))
}

func (c *cluster) restore(ctx context.Context, kind string, present, backup []unstructured.Unstructured) {
	GinkgoHelper()
	for _, o := range present {
		if !slices.ContainsFunc(backup, func(b unstructured.Unstructured) bool { return b.GetName() == o.GetName() }) {
			c.forceDelete(ctx, kind, o)
		}
	}
	for _, o := range backup {
		Eventually(ctx, c.overwrite).WithArguments(kind, o).Should(Succeed())
	}
}

func (c *cluster) overwrite(ctx context.Context, kind string, old unstructured.Unstructured) error {
	o := old.DeepCopy()
	live, err := c.client(kind).Get(ctx, o.GetName(), metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		c.createCopy(ctx, kind, old)
		return nil
	}
	if err != nil {
		return err
	}
	o.SetUID(live.GetUID())
	o.SetResourceVersion(live.GetResourceVersion())
	live, err = c.client(kind).Update(ctx, o, metav1.UpdateOptions{})
	if apierrors.IsInvalid(err) {
		// The CRD refuses a block with a lower sequence. "kubectl replace --force" gets around that.
		c.forceDelete(ctx, kind, old)
		c.createCopy(ctx, kind, old)
		return nil
	}
	if err != nil {
		return err
	}
	if kind == v1alpha1.KindPool || kind == kindNode {
		o.SetResourceVersion(live.GetResourceVersion())
		_, err = c.client(kind).UpdateStatus(ctx, o, metav1.UpdateOptions{})
	}
	return err
}

// registerNodesAgain deletes the Nodes, whose kubelets then register them again. If they are only deleted,
// the collector first gets to see them missing. An agent's token is bound to its Node, so running agents
// must restart for their new tokens.
func (c *cluster) registerNodesAgain(ctx context.Context, m mishap) {
	GinkgoHelper()
	for _, n := range c.Nodes {
		Expect(n.Unregister(ctx)).To(Succeed())
	}
	if m == deleted && isRunning(c.Collector) {
		c.awaitCollectorPasses(ctx)
	}
	for _, n := range c.Nodes {
		Expect(n.Register(ctx)).To(Succeed())
		if isRunning(n.Agent) {
			Expect(n.Agent.Start()).To(Succeed())
		}
	}
}

// reinstallCRDs deletes the CRDs, and with them all objects, and creates the CRDs again.
func (c *cluster) reinstallCRDs(ctx context.Context) {
	GinkgoHelper()
	crds := c.Kinds.Resource(schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"})
	for _, kind := range c.expandKind(everyKind) {
		name := v1alpha1.Resource(kind).GroupResource().String()
		Expect(crds.Delete(ctx, name, metav1.DeleteOptions{})).To(Succeed())
		Eventually(ctx, func() error {
			if list, err := c.client(kind).List(ctx, metav1.ListOptions{}); err == nil {
				for _, o := range list.Items {
					c.forceDelete(ctx, kind, o)
				}
			}
			_, err := crds.Get(ctx, name, metav1.GetOptions{})
			return err
		}).Should(Satisfy(apierrors.IsNotFound), "the CRD %s", name)
	}
	Expect(c.Server.ApplyFile(ctx, filepath.Join(c.Root, "manifests", "crds"))).To(Succeed())
}
