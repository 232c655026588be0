// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Kubelet and containerd are killed while pods start and end. No address is given out twice,
// none is left at the end, and every running pod has its own.
func TestKilled(t *testing.T) {
	c := newCluster(t)
	const rounds, each = 6, 5
	var live []string
	for round := range rounds {
		var names []string
		for i := range each {
			names = append(names, fmt.Sprintf("pod-%d-%d", round, i))
		}
		c.remove(live...)
		c.run(names...)
		c.watchFor(time.Duration(rand.IntN(2000)) * time.Millisecond)
		if round%3 != 0 {
			c.kubelet.Kill()
		}
		if round%3 != 1 {
			must(t, c.runtime.Restart(t.Context()))
		}
		c.watchFor(time.Duration(rand.IntN(500)) * time.Millisecond)
		if round%3 != 0 {
			c.startKubelet()
		}
		c.watchFor(time.Duration(rand.IntN(2000)) * time.Millisecond)
		live = names
	}
	c.awaitRunning(metav1.NamespaceDefault, live...)
	c.awaitAgreement()
	for _, name := range live {
		if got, err := c.addresses(name); err != nil || len(got) != 2 {
			t.Errorf("%s has %s: %v", name, got, err)
		}
	}
	c.remove(live...)
	c.awaitGone(live...)
	c.awaitAgreement()
}

// watchFor writes the ledger for some time, while pods start and end.
func (c *cluster) watchFor(d time.Duration) {
	c.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); {
		_ = c.look() // the runtime may not be running
		select {
		case <-time.After(20 * time.Millisecond):
		case <-c.t.Context().Done():
		}
	}
}
