// SPDX-License-Identifier: Apache-2.0

//go:build integration

package fence

import (
	"context"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/types"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

func TestFence(t *testing.T) { suite.Run(t, "fence") }

// The node that writes, and two others. The name of one begins with the writer's name.
const (
	me    = "node-a"
	other = "node-ab"
	third = "node-c"
)

var (
	c        *lab.Lab          // without a collector, which would change the blocks of the specs
	myToken  string            // of the agent of me
	asMyNode dynamic.Interface // with myToken
)

var _ = BeforeSuite(func(ctx SpecContext) {
	suite.BePatient(50 * time.Millisecond)
	programs, remove, err := fixture.FindPrograms(ctx, "test-kube", "ptp")
	DeferCleanup(remove)
	Expect(err).NotTo(HaveOccurred())
	c = must(lab.Start(ctx, lab.Options{Programs: programs, Families: []fixture.Family{fixture.IPv4}}))
	DeferCleanup(c.Close)
	c.Collector.Kill()
	for _, name := range []string{me, other} {
		must(c.AddNode(ctx, name))
	}
	myToken = must(c.Server.NodeToken(ctx, metav1.NamespaceSystem, "allod-agent", me))
	asMyNode = client(myToken)
	Expect(c.Server.AwaitFence(ctx, myToken)).To(Succeed())
})

func must[T any](value T, err error) T {
	GinkgoHelper()
	return suite.Must(value, err)
}

func client(token string) dynamic.Interface {
	GinkgoHelper()
	return must(dynamic.NewForConfig(c.Server.ConfigFor(token)))
}

// beRefused matches a refusal by the fence. RBAC refuses with the same status, but another text.
func beRefused(what string) types.GomegaMatcher {
	return And(MatchError(apierrors.IsForbidden, "IsForbidden"), MatchError(ContainSubstring("a node may not "+what)))
}

// object decodes a manifest of one object.
func object(manifest string) *unstructured.Unstructured {
	GinkgoHelper()
	return must(apiserver.Decode([]byte(manifest)))[0]
}

func kindOf(as dynamic.Interface, o *unstructured.Unstructured) dynamic.ResourceInterface {
	return as.Resource(v1alpha1.Resource(o.GetKind()))
}

var dryRun = []string{metav1.DryRunAll}

// tryCreate asks whether a client may create an object. Like the other tries it stores nothing.
func tryCreate(ctx context.Context, as dynamic.Interface, o *unstructured.Unstructured) error {
	_, err := kindOf(as, o).Create(ctx, o, metav1.CreateOptions{DryRun: dryRun})
	return err
}

// tryUpdate asks whether a client may replace a stored object by next.
func tryUpdate(ctx context.Context, as dynamic.Interface, stored, next *unstructured.Unstructured) error {
	next = next.DeepCopy()
	next.SetResourceVersion(stored.GetResourceVersion())
	_, err := kindOf(as, next).Update(ctx, next, metav1.UpdateOptions{DryRun: dryRun})
	return err
}

func tryDelete(ctx context.Context, as dynamic.Interface, o *unstructured.Unstructured) error {
	return kindOf(as, o).Delete(ctx, o.GetName(), metav1.DeleteOptions{DryRun: dryRun})
}

// store creates an object as the administrator, for the time of the spec.
func store(ctx context.Context, o *unstructured.Unstructured) *unstructured.Unstructured {
	GinkgoHelper()
	stored := must(kindOf(c.Kinds, o).Create(ctx, o, metav1.CreateOptions{}))
	DeferCleanup(func(ctx SpecContext) error {
		return kindOf(c.Kinds, o).Delete(ctx, o.GetName(), metav1.DeleteOptions{})
	})
	return stored
}

// dashed is the name of the block with this IPv4 CIDR.
var dashed = strings.NewReplacer(".", "-", "/", "-").Replace
