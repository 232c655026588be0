// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore"
)

// counting is a main plugin that records each STATUS and then runs the real plugin.
const counting = `#!/bin/sh
[ "$CNI_COMMAND" != STATUS ] || echo >>` + binDir + `/calls
exec ` + binDir + `/ptp.real
`

// countStatus starts to count the runtime's calls of STATUS.
func (c *cluster) countStatus() (calls func() int) {
	c.t.Helper()
	must(c.t, os.Rename(c.path(binDir, "ptp"), c.path(binDir, "ptp.real")))
	must(c.t, os.WriteFile(c.path(binDir, "ptp"), []byte(counting), 0o755))
	return func() int {
		text, _ := os.ReadFile(c.path(binDir, "calls")) // the file does not exist before the first call
		return strings.Count(string(text), "\n")
	}
}

// ready returns the node's condition Ready.
func (c *cluster) ready() corev1.NodeCondition {
	c.t.Helper()
	n, err := c.core.CoreV1().Nodes().Get(c.t.Context(), nodeName, metav1.GetOptions{})
	must(c.t, err)
	for _, s := range n.Status.Conditions {
		if s.Type == corev1.NodeReady {
			return s
		}
	}
	return corev1.NodeCondition{}
}

// A node without a pool stays Ready: otherwise its running pods, which need no pool, would drop out
// of their Services. The test retires the last pools as docs/pools.md says, while a pod uses
// them.
func TestLastPoolsRetired(t *testing.T) {
	c := newCluster(t)
	c.run("a")
	c.awaitRunning(metav1.NamespaceDefault, "a")
	before, calls := c.ready(), c.countStatus()
	staysReady := func(when string) {
		t.Helper()
		const several = 2
		asked := calls() + several
		await(t, "the runtime calls STATUS", func() error {
			if n := calls(); n < asked {
				return fmt.Errorf("%d of %d times", n, asked)
			}
			return nil
		})
		called := time.Now()
		await(t, "the kubelet has told the answer", func() error {
			if told := c.ready().LastHeartbeatTime; told.Sub(called) < time.Second { // the time has whole seconds
				return fmt.Errorf("it told %s last", told)
			}
			return nil
		})
		// If the condition had changed for a moment, its time would show that.
		if now := c.ready(); now.Status != corev1.ConditionTrue || !now.LastTransitionTime.Equal(&before.LastTransitionTime) {
			t.Errorf("%s: Ready was not true all the time: %+v", when, now)
		}
	}

	pools := c.store.Store().Pools
	list, err := pools.List(t.Context(), datastore.Query{})
	must(t, err)
	for _, p := range list {
		p.Value.Spec.Disabled = true
		p, err := pools.Update(t.Context(), p)
		must(t, err)
		must(t, pools.Delete(t.Context(), p))
	}
	staysReady("with pools that are disabled and deleted")

	c.remove("a")
	c.awaitGone("a")
	await(t, "the pools are gone", func() error {
		list, err := pools.List(t.Context(), datastore.Query{})
		if len(list) > 0 {
			err = errors.Join(err, fmt.Errorf("there are %d", len(list)))
		}
		return err
	})
	staysReady("without pools")
}
