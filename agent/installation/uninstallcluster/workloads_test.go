// SPDX-License-Identifier: Apache-2.0

package uninstallcluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust/trusttest"
)

// workloadsIn returns the workloads of an installation, without pods.
func workloadsIn(namespace string) []runtime.Object {
	return []runtime.Object{
		trusttest.DaemonSet(namespace, nodepod.OfAgent), trusttest.DaemonSet(namespace, nodepod.OfEnforcer),
		&appsv1.Deployment{ObjectMeta: trusttest.Meta(namespace, "allod-gc", nodepod.OfCollector)},
	}
}

func newUninstaller(t *testing.T, objects ...runtime.Object) (*uninstaller, trusttest.Clients) {
	n1 := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n1"}}
	n1.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	c := trusttest.NewCluster(t, append(objects, n1)...)
	return &uninstaller{Options: Options{Say: t.Logf}, core: c.Core, apps: c.Apps, accounts: c.Accounts}, c
}

// The DaemonSet's image runs on every node with the host's files, so no user may choose it.
func TestAUsersDaemonSetIsNoModel(t *testing.T) {
	r, _ := newUninstaller(t, workloadsIn(trusttest.Tenant)...)
	if _, err := r.findInstallation(t.Context()); !strings.Contains(fmt.Sprint(err), "no DaemonSet of Allod") {
		t.Errorf("got %v", err)
	}
}

func TestAUsersObjectsAreNeitherChangedNorAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		objects := append(workloadsIn("lab"), workloadsIn(trusttest.Tenant)...)
		for _, component := range []string{nodepod.OfAgent, nodepod.OfEnforcer, nodepod.OfCollector, uninstallComponent} {
			objects = append(objects, trusttest.Pod(trusttest.Tenant, component))
		}
		r, c := newUninstaller(t, append(objects, trusttest.Pod("lab", uninstallComponent))...)
		ctx := t.Context()
		in, err := r.findInstallation(ctx)
		for _, err := range []error{err, r.stopAgents(ctx, in), r.stopEnforcers(ctx), r.deleteCleaners(ctx), r.stopCollectors(ctx)} {
			if err != nil {
				t.Error(err)
			}
		}
		var writes []string
		for _, a := range c.Core.Actions() {
			if a.GetVerb() == "patch" || a.GetVerb() == "delete" {
				writes = append(writes, a.GetResource().Resource+" in "+a.GetNamespace())
			}
		}
		if want := []string{"daemonsets in lab", "daemonsets in lab", "pods in lab", "deployments in lab"}; !slices.Equal(writes, want) {
			t.Errorf("changed %q, want %q", writes, want)
		}
	})
}
