// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"errors"
	"net/netip"
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/refusal"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

func TestWhatEndsTheWaitForAnAddress(t *testing.T) {
	podOf := func(deployment, hash string) kube.PodState {
		return kube.PodState{Namespace: "shop", Meta: kube.Meta{
			Controller: block.NewKeeper("ReplicaSet.apps", deployment+"-"+hash), Labels: map[string]string{"pod-template-hash": hash},
		}}
	}
	for _, tt := range []struct {
		change  func(*contest)
		code    refusal.Code
		subject string
	}{
		{func(*contest) {}, refusal.RolloutBlocked, "dns"},
		{func(c *contest) { c.holder = c.pod }, refusal.ReplicasShareIP, "10.0.0.1"},
		{func(c *contest) { c.holder.Deleting = true }, refusal.OwnerEnding, "n1"},
		{func(c *contest) { c.holder.Namespace = "other" }, refusal.AddressInUse, "10.0.0.1"},
		{func(c *contest) { c.holder = podOf("ntp", "old") }, refusal.AddressInUse, "10.0.0.1"},
		{func(c *contest) { c.holder.Controller, c.pod.Controller = "", "" }, refusal.AddressInUse, "10.0.0.1"},
		{func(c *contest) { c.fate = vmipam.Silent }, refusal.OwnerUnreachable, "n1"},
		{func(c *contest) { c.fate = vmipam.Ending }, refusal.OwnerEnding, "n1"},
		{func(c *contest) { c.record.Type, c.record.Active = block.Sticky, block.Owner{Keeper: c.pod.Controller} }, refusal.AddressKept, "10.0.0.1"},
	} {
		c := contest{addr: netip.MustParseAddr("10.0.0.1"), pod: podOf("dns", "new"), holder: podOf("dns", "old")}
		c.record = block.Slot{State: block.Allocated, Type: block.Workload, Handle: "h", Active: block.Owner{Namespace: "shop", Pod: "old", Node: "n1"}}
		tt.change(&c)
		err := c.explain(ipam.ErrAddressInUse)
		if got, _ := refusal.Find(err); got.Code != tt.code || got.Subjects[0] != tt.subject || !errors.Is(err, ipam.ErrAddressInUse) {
			t.Errorf("got %v for %v, want %s %s", got, err, tt.code, tt.subject)
		}
	}
}
