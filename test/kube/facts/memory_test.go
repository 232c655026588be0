// SPDX-License-Identifier: Apache-2.0

//go:build integration

package facts

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
)

// Case E9: the cache keeps only a small part of the pods of a full node and of the namespaces
// of a large cluster. The limit is twice the first measurement.
func TestMemory(t *testing.T) {
	const pods, namespaces, limit = 110, 2000, 4 << 20
	s := servers.Use(t)
	c := newCluster(t, s)
	bulk := map[string]string{"kubectl.kubernetes.io/last-applied-configuration": strings.Repeat("x", 8<<10)}
	for i := range pods {
		c.pod(fmt.Sprint("web-", i), bulk)
	}
	var g errgroup.Group
	g.SetLimit(8)
	for i := range namespaces {
		g.Go(func() error {
			_, err := c.server.Core().CoreV1().Namespaces().Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{
				Name: fmt.Sprintf("team-%04d-staging", i), Annotations: bulk,
				Labels: map[string]string{"team": fmt.Sprint("team-", i), "stage": "staging", "pod-security.kubernetes.io/enforce": "baseline"},
			}}, metav1.CreateOptions{})
			return err
		})
	}
	must(t, g.Wait())

	before := heap()
	o := observe(c, s.Config()).synced()
	o.fromMemory(func() {
		_, err := o.Namespace(t.Context(), c.namespace)
		must(t, err)
	})
	var kept int64
	fixture.Await(t, fmt.Sprintf("what is kept has at most %d bytes", limit), func() bool { // some of the lists may not be finished
		kept = heap() - before
		return kept <= limit
	}, nil)
	t.Attr("figures", fmt.Sprintf("%d pods and %d namespaces: %.1f MB of heap", pods, namespaces, float64(kept)/1e6))
	if len(o.Pods()) != pods {
		t.Errorf("%d pods, want %d", len(o.Pods()), pods)
	}
}

// heap returns the number of bytes in use.
func heap() int64 {
	runtime.GC()
	runtime.GC() // the first collection runs finalizers
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
