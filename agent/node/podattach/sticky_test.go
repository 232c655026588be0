// SPDX-License-Identifier: Apache-2.0

package podattach

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
	clocktesting "k8s.io/utils/clock/testing"
)

// earlierPod is a cluster with a pod that has had no DEL.
type earlierPod struct {
	podrequest.LiveReader
	pod, node owner.Presence
}

func (p earlierPod) HolderState(context.Context, block.Owner) (vmipam.HolderState, error) {
	return gc.HolderStateOf(p.node, p.pod), nil
}

func TestWhoMayBeDisplaced(t *testing.T) {
	for _, tt := range []struct {
		pod, node owner.Presence
		wayOut    string // "" if the successor does not wait
	}{
		{owner.Present, owner.Present, "delete it without --force"},
		{owner.Terminating, owner.Silent, "out-of-service"}, // case K8
		{owner.Terminating, owner.OutOfService, "has not ended"},
		{owner.Unknown, owner.Absent, "has not ended"},
		{owner.Absent, owner.Present, "leakGracePeriod"}, // case K11
		{owner.Absent, owner.Unknown, "leakGracePeriod"},
		{owner.Absent, owner.Silent, "out-of-service"},
		{owner.Absent, owner.OutOfService, ""},
		{owner.Absent, owner.Absent, ""},
	} {
		err := Attacher{Pods: podrequest.Reader{Live: earlierPod{pod: tt.pod, node: tt.node}}}.mayDisplace(t.Context(), block.Owner{})
		switch {
		case tt.wayOut == "" && err == nil:
		case err == nil:
			t.Errorf("%+v: the successor does not wait: breaks INV-1", tt)
		case tt.wayOut == "", !errors.Is(err, ErrStillUsed), !strings.Contains(err.Error(), tt.wayOut):
			t.Errorf("%+v: %v", tt, err)
		}
	}
}

func TestRestoredPodWaitsForItsRecord(t *testing.T) {
	const set, claim = "StatefulSet.apps/web", block.ClaimKind + "/camera"
	now := time.Now()
	for _, tt := range []struct {
		name               string
		keeper, controller block.Keeper
		age                time.Duration
		hasRecord, waits   bool
	}{
		{"neither the block nor the set is back", set, "", adoptionWait - time.Second, false, true},
		{"the block is back", set, "", 0, true, false},
		{"the set is back", set, set, 0, false, false},
		{"nothing comes back", set, "", adoptionWait, false, false},
		{"a pod with a claim needs no controller", claim, "", 0, false, false},
	} {
		a := newAttacher(t, kube.Meta{UID: "u1", Controller: set, Annotations: map[string]string{annotation.StickyKey: "Retain"}})
		a.Clock = clocktesting.NewFakePassiveClock(now)
		if tt.hasRecord {
			if _, err := attach(t, a, requestOn("eth0")); err != nil {
				t.Fatal(err)
			}
		}
		err := a.checkRecordsRestored(t.Context(), block.Owner{Namespace: "shop", Pod: "db-0", Keeper: tt.keeper}, kube.Meta{Controller: tt.controller, Created: now.Add(-tt.age)})
		if (err != nil) != tt.waits {
			t.Errorf("%s: %v", tt.name, err)
		}
	}
}
