// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"fmt"
	"os"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture/kubeadm"
)

// Case R1: a reboot. No DEL was sent, and the kubelet starts all pods at once. Their ADDs fail until
// the agent has created the ready file. In the end each pod has the addresses in its status, and no
// address from before the reboot is left.
func TestReboot(t *testing.T) {
	c := newCluster(t)
	c.run("a", "b", "c")
	c.runStatic("static")
	names := []string{"a", "b", "c", "static-" + nodeName}
	c.awaitRunning(metav1.NamespaceDefault, names...)
	must(t, c.agrees())
	before := len(c.known)

	must(t, c.runtime.PowerCut(t.Context()))
	c.kubelet.Kill()
	must(t, c.runtime.MakeCgroup())
	if out, err := c.runtime.Command(t.Context(), "sh", "-c", kubeadm.AfterBoot).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	must(t, c.look())
	if len(c.known) != 0 {
		t.Fatalf("these have survived: %v", c.known)
	}
	c.startKubelet()
	await(t, "all sandboxes are there again", func() error {
		if err := c.look(); err != nil {
			return err
		}
		if len(c.known) != before {
			return fmt.Errorf("%d of %d", len(c.known), before)
		}
		return nil
	})
	if _, err := os.Stat(c.path(readyFile)); err != nil {
		t.Errorf("pods have started before the agent: %v", err)
	}
	c.awaitAgreement()
	for _, name := range names {
		await(t, name+" tells of what it has", func() error {
			has, err := c.addresses(name)
			if tells := c.reported(metav1.NamespaceDefault, name); err == nil && (len(has) != 2 || fmt.Sprint(has) != fmt.Sprint(tells)) {
				err = fmt.Errorf("it has %s and tells of %s", has, tells)
			}
			return err
		})
	}
}
