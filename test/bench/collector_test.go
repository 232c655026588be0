// SPDX-License-Identifier: Apache-2.0

//go:build integration

package bench

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"syscall"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
)

// startCollector starts the collector in the directory bin, with its default settings. It runs until stop or the end of the test.
func (c *cluster) startCollector(bin string) (stop func()) {
	c.Helper()
	kubeconfig := filepath.Join(c.TempDir(), "kubeconfig")
	c.must(server.AccountKubeconfig(c.Context(), kubeconfig, metav1.NamespaceSystem, "allod-gc"))
	collector, err := fixture.StartMode(filepath.Join(bin, "allod-agent"), []string{}, "gc", "--kubeconfig", kubeconfig, "--http-address", "127.0.0.1:0")
	c.must(err)
	stop = func() { collector.End(syscall.SIGTERM) } // it gives up its Lease, so the next collector leads at once
	c.Cleanup(func() {
		stop()
		if c.Failed() {
			c.Logf("log of the collector:\n%s", collector.Log())
		}
	})
	c.must(collector.AwaitReady(c.Context()))
	return stop
}

// awaitActive waits until the collector has activated a pool.
func (c *cluster) awaitActive(name string) {
	c.Helper()
	c.awaitStatus(name, "is active", func(s v1alpha1.IPPoolStatus) bool { return meta.IsStatusConditionTrue(s.Conditions, "Allocatable") })
}

// awaitUsage waits until the collector has written into the status of a pool that so many of its addresses are allocated.
func (c *cluster) awaitUsage(name string, allocated int) {
	c.Helper()
	c.awaitStatus(name, fmt.Sprint("has ", allocated, " allocated addresses"), func(s v1alpha1.IPPoolStatus) bool { return s.Allocated == fmt.Sprint(allocated) })
}

func (c *cluster) awaitStatus(name, what string, is func(v1alpha1.IPPoolStatus) bool) {
	c.Helper()
	var p v1alpha1.IPPool
	fixture.Await(c, "the pool "+name+" "+what, func() bool {
		text, err := server.Core().RESTClient().Get().AbsPath("apis", v1alpha1.APIVersion, v1alpha1.Resource(v1alpha1.KindPool).Resource, name).DoRaw(c.Context())
		c.must(err)
		c.must(json.Unmarshal(text, &p))
		return is(p.Status)
	}, func() string { return fmt.Sprintf("%+v", p.Status) })
}
