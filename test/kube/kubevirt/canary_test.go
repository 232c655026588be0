// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"errors"
	"fmt"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/lab"
	"github.com/allod/allod/test/kube/virt"
)

// canary is a VM whose migration is a barrier on the target node. An agent that has promoted the
// canary has seen the earlier changes of pods and VMIs, and has had its chance to do the wrong thing.
type canary struct {
	vm     *virt.VM
	target *lab.Node
}

func newCanary(ctx context.Context, k *virt.KubeVirt, source, target *lab.Node) *canary {
	vm := suite.Must(k.CreateVM(ctx, "canaries", "to-"+target.Name))
	Expect(suite.Must(source.Sandbox(ctx, suite.Must(vm.Start(ctx, source.Name)))).Add(ctx)).To(Succeed())
	return &canary{vm, target}
}

// migrate returns after the promotion. The migration then fails, so that it can be repeated.
func (b *canary) migrate(ctx context.Context, c *cluster) error {
	m, err := b.vm.Migrate(ctx, b.target.Name)
	if err != nil {
		return err
	}
	sandbox, err := b.target.Sandbox(ctx, m.Target)
	if err != nil {
		return err
	}
	// The agent's watch shows the hand-off but not the switch, so the barrier covers its live reads too.
	ready := fixture.Object{
		"metadata": fixture.Object{"labels": nil},
		"status":   fixture.Object{"migrationState": fixture.Object{"targetNodeDomainReadyTimestamp": metav1.Now()}},
	}
	if err := errors.Join(sandbox.Add(ctx), m.HandOff(ctx), b.vm.PatchInstance(ctx, ready)); err != nil {
		return err
	}
	err = fixture.Retry(ctx, func(ctx context.Context) error {
		got, err := c.ipam.AssignmentAttributes(ctx, sandbox.IPs[0])
		if err == nil && got.Active.PodUID != string(m.Target.UID) {
			return fmt.Errorf("%s has not promoted the canary %s: %+v", b.target.Name, m.Target.Name, got)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("%w\n%s", err, b.target.Agent.Mode.Log())
	}
	return errors.Join(m.Fail(ctx), sandbox.Delete(ctx))
}
