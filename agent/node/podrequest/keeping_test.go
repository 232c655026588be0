// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/cni/agentapi"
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
