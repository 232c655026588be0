// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	clocktesting "k8s.io/utils/clock/testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

func TestKeeping(t *testing.T) {
	type texts = map[string]string
	const set, other = "StatefulSet.apps/web", "Cluster.db.example.com/pg"
	retain := texts{annotation.StickyKey: "Retain"}
	of := func(controller block.Keeper, generated bool, annotations texts) kube.Meta {
		return kube.Meta{Controller: controller, GeneratedName: generated, Annotations: annotations}
	}
	for _, tt := range []struct {
		name      string
		pod       kube.Meta
		namespace texts
		want      string // keeper and retention, or words of the error
	}{
		{"nothing", of(set, true, nil), nil, " "},
		{"the pod", of(set, true, retain), nil, set + " Retain"},
		{"as people write it", of(set, true, texts{annotation.StickyKey: "\ufeff \"release\"\r\n"}), nil, set + " Release"},
		{"no such value", of(set, true, texts{annotation.StickyKey: "true"}), nil, "want one of Retain, Release, None"},
		{"an empty value", of(set, true, texts{annotation.StickyKey: ""}), nil, "want one of"},
		{"the namespace", of(set, true, nil), retain, set + " Retain"},
		{"case K15: one workload opts out", of(set, true, texts{annotation.StickyKey: "None"}), retain, " "},
		{"an entry", of(set, true, texts{annotation.NetworksKey: `{"lan": {"sticky": "Release", "pinned": true}}`}), nil, set + " Release"},
		{"an entry replaces the namespace's", of(set, true, texts{annotation.NetworksKey: `{"lan": {}}`}), retain, " "},
		{"another set", of("StatefulSet.apps.kruise.io/web", true, nil), retain, "StatefulSet.apps.kruise.io/web Retain"},
		{"the label of a set", kube.Meta{Controller: other, Labels: texts{"statefulset.kubernetes.io/pod-name": "web-0"}}, retain, other + " Retain"},
		{"case K13: another controller", of(other, false, retain), nil, other + " Retain"},
		{"another controller, by the namespace", of(other, false, nil), retain, " "},
		{"generated names", of(other, true, retain), nil, "gives each pod a new name"},
		{"a Job", of("Job.batch/once", false, retain), nil, "gives each pod a new name"},
		{"a Deployment, by the namespace", of("ReplicaSet.apps/web", true, nil), retain, " "},
		{"the orphan of a set", kube.Meta{GeneratedName: true, Labels: texts{"statefulset.kubernetes.io/pod-name": "web-0"}}, retain, set + " Retain"},
		{"an owner that controls nothing", of("ConfigMap/web", false, retain), nil, "can look up"},
		{"an owner without a valid name", of(other+"/b", false, retain), nil, "can look up"},
		{"no controller", of("", false, retain), nil, "has no controller"},
		{"a launcher", kube.Meta{Launcher: &vmipam.Launcher{}, Annotations: retain}, nil, "runs a VM"},
		{"a claim goes first", of(set, true, texts{"v1.multus-cni.io/default-network": `[{"ipam-claim-reference": "c"}]`}), retain, block.ClaimKind + "/c "},
	} {
		k, err := KeepingOf(agentapi.Attachment{Network: "lan", IfName: "eth0"}, "web-0", kube.Meta{Annotations: tt.namespace}, tt.pod)
		if got := fmt.Sprint(k.Keeper, " ", k.Retention); err == nil && got != tt.want || err != nil && (tt.want == " " || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%s: got %q, %v; want %q", tt.name, got, err, tt.want)
		}
	}
}

// earlierPod is a cluster with a pod that has had no DEL.
type earlierPod struct {
	LiveReader
	pod, node gc.Presence
}

func (p earlierPod) Fate(context.Context, block.Owner) (vmipam.Fate, error) {
	return gc.FateOf(p.node, p.pod), nil
}

func TestWhoMayBeDisplaced(t *testing.T) {
	for _, tt := range []struct {
		pod, node gc.Presence
		wayOut    string // "" if the successor does not wait
	}{
		{gc.Present, gc.Present, "delete it without --force"},
		{gc.Terminating, gc.Silent, "out-of-service"}, // case K8
		{gc.Terminating, gc.OutOfService, "has not ended"},
		{gc.Unknown, gc.Absent, "has not ended"},
		{gc.Absent, gc.Present, "leakGracePeriod"}, // case K11
		{gc.Absent, gc.Unknown, "leakGracePeriod"},
		{gc.Absent, gc.Silent, "out-of-service"},
		{gc.Absent, gc.OutOfService, ""},
		{gc.Absent, gc.Absent, ""},
	} {
		err := Surroundings{Live: earlierPod{pod: tt.pod, node: tt.node}}.mayDisplace(t.Context(), block.Owner{})
		switch {
		case tt.wayOut == "" && err == nil:
		case err == nil:
			t.Errorf("%+v: the successor does not wait: breaks INV-1", tt)
		case tt.wayOut == "", !errors.Is(err, errStillUsed), !strings.Contains(err.Error(), tt.wayOut):
			t.Errorf("%+v: %v", tt, err)
		}
	}
}

// recorded is a store with these sticky addresses.
type recorded struct {
	sandboxIPAM
	addrs []ipam.Holding
}

func (r recorded) StickyAddrs(context.Context, block.HandleID) ([]ipam.Holding, error) {
	return r.addrs, nil
}

func TestRestoredPodWaitsForItsRecord(t *testing.T) {
	const set, claim = "StatefulSet.apps/web", block.ClaimKind + "/camera"
	now := time.Now()
	for _, tt := range []struct {
		name               string
		keeper, controller block.Keeper
		age                time.Duration
		addrs              []ipam.Holding
		waits              bool
	}{
		{"neither the block nor the set is back", set, "", adoptionWait - time.Second, nil, true},
		{"the block is back", set, "", 0, []ipam.Holding{{}}, false},
		{"the set is back", set, set, 0, nil, false},
		{"nothing comes back", set, "", adoptionWait, nil, false},
		{"a pod with a claim needs no controller", claim, "", 0, nil, false},
	} {
		s := Surroundings{IPAM: recorded{addrs: tt.addrs}, Clock: clocktesting.NewFakePassiveClock(now)}
		err := s.checkRecordsRestored(t.Context(), block.Owner{Keeper: tt.keeper}, kube.Meta{Controller: tt.controller, Created: now.Add(-tt.age)})
		if (err != nil) != tt.waits {
			t.Errorf("%s: %v", tt.name, err)
		}
	}
}
