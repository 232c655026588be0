// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/cni/serve"
)

// known is a cluster with one pod in one namespace.
type known struct {
	pod, namespace, node       kube.Meta
	noPod, noNamespace, noNode error
	asked                      []string
}

func (k *known) Pod(_ context.Context, namespace, name, _ string) (kube.Meta, error) {
	k.asked = append(k.asked, "pod "+namespace+"/"+name)
	return k.pod, k.noPod
}

func (k *known) Namespace(_ context.Context, name string) (kube.Meta, error) {
	k.asked = append(k.asked, "namespace "+name)
	return k.namespace, k.noNamespace
}

func (k *known) Node(_ context.Context, name string) (kube.Meta, error) {
	k.asked = append(k.asked, "node "+name)
	return k.node, k.noNode
}

// backendKnowing returns the agent's backend for s, in the cluster k.
func backendKnowing(t *testing.T, s *plainNode, k *known) *backend {
	b := newBackend(s, t.TempDir(), func() {})
	b.defaultSpace.pods.attacher.Pods.Objects = k
	b.defaultSpace.served.ReadLabels = b.defaultSpace.pods.attacher.Pods.NodeLabels
	return b
}

func podRequest(uid string) agentapi.AddRequest {
	return agentapi.AddRequest{Attachment: attachment("c1"), Num4: 1, Pod: agentapi.Pod{Namespace: "shop", Name: "web", UID: uid}}
}

func TestAddReadsItsPod(t *testing.T) {
	down := errors.New("connection refused")
	tests := []struct {
		name  string
		uid   string
		known known
		code  uint // 0: success
		says  string
	}{
		{"the same pod", "u1", known{pod: kube.Meta{UID: "u1"}}, 0, ""},
		{"a runtime without UIDs", "", known{pod: kube.Meta{UID: "u1"}}, 0, ""},
		{"a static pod (S6)", "hash", known{pod: kube.Meta{UID: "u1", Annotations: map[string]string{"kubernetes.io/config.hash": "hash"}}}, 0, ""},
		{"a pod of the same name (D2)", "u0", known{pod: kube.Meta{UID: "u1"}}, agentapi.CodeTryAgain, "was replaced"},
		{"a pod of this node", "u1", known{pod: kube.Meta{UID: "u1", Node: "node-a"}}, 0, ""},
		{"a pod of another node (D4)", "u1", known{pod: kube.Meta{UID: "u1", Node: "node-b"}}, agentapi.CodeBadConfig, "is on node node-b, but"},
		{"a pod that was replaced elsewhere", "u0", known{pod: kube.Meta{UID: "u1", Node: "node-b"}}, agentapi.CodeTryAgain, "was replaced"},
		{
			"a pool that is not there", "u1",
			known{pod: kube.Meta{UID: "u1"}, namespace: kube.Meta{Annotations: map[string]string{annotation.IPv4PoolsKey: `["bleu"]`}}},
			agentapi.CodeBadConfig, "by namespace annotation " + annotation.IPv4PoolsKey,
		},
		{"no pod", "u1", known{noPod: down}, agentapi.CodeTryAgain, "connection refused"},
		{"no namespace", "u1", known{pod: kube.Meta{UID: "u1"}, noNamespace: down}, agentapi.CodeTryAgain, "connection refused"},
		{
			"a wrong annotation", "u1",
			known{pod: kube.Meta{UID: "u1", Annotations: map[string]string{annotation.IPv4PoolsKey: "[x"}}},
			agentapi.CodeBadConfig, "pod shop/web: pod annotation " + annotation.IPv4PoolsKey,
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s, _, faults := service(t)
			b := backendKnowing(t, s, &tt.known)
			_, err := b.Add(t.Context(), podRequest(tt.uid))
			if tt.code == 0 {
				if err != nil {
					t.Fatal(err)
				}
				return
			}
			if e := agentapi.AsError(err); e == nil || e.Code != tt.code || !strings.Contains(e.Error(), tt.says) {
				t.Errorf("got %v; want code %d that says %q", err, tt.code, tt.says)
			}
			if faults.Writes() != 0 {
				t.Error("a refused ADD wrote")
			}
		})
	}
	s, _, _ := service(t)
	b := backendKnowing(t, s, &known{})
	_, err := b.Add(t.Context(), agentapi.AddRequest{Attachment: attachment("c1"), Num4: 1})
	if e := agentapi.AsError(err); e == nil || e.Code != agentapi.CodeBadEnvironment || !strings.Contains(e.Error(), "K8S_POD_NAME") {
		t.Errorf("no pod at all: %v; want code 4", err)
	}
}

// The reply has the changed request if the annotations changed it, and only then.
func TestAsked(t *testing.T) {
	s, _, _ := service(t)
	b := backendKnowing(t, s, &known{pod: kube.Meta{UID: "u1", Annotations: map[string]string{annotation.AddrsKey: `["10.0.0.5","10.0.0.6"]`}}})
	reply, err := b.Add(t.Context(), podRequest("u1"))
	if err != nil || len(reply.Addresses) != 2 || reply.Asked == nil || reply.Asked.Num4 != 2 || len(reply.Asked.Addrs) != 2 {
		t.Fatalf("got %+v, %v", reply, err)
	}
	b.defaultSpace.pods.attacher.Pods.Objects = &known{pod: kube.Meta{UID: "u1"}}
	other := podRequest("u1")
	other.ContainerID = "c2"
	other.IfName = "net1"
	if reply, err := b.Add(t.Context(), other); err != nil || reply.Asked != nil {
		t.Errorf("without annotations: %+v, %v", reply, err)
	}
}

// The node is read only if a pool has a nodeSelector. Then the node's labels decide.
func TestNodeIsReadForASelector(t *testing.T) {
	s, mem, _ := service(t)
	k := &known{pod: kube.Meta{UID: "u1"}, node: kube.Meta{Labels: map[string]string{"zone": "b"}}}
	b := backendKnowing(t, s, k)
	if _, err := b.Add(t.Context(), podRequest("u1")); err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(k.asked, ", "); got != "pod shop/web, namespace shop" {
		t.Errorf("without a selector it asked %s", got)
	}
	store := mem.Store()
	e, err := store.Pools.Get(t.Context(), "v4")
	if err != nil {
		t.Fatal(err)
	}
	e.Value.Spec.NodeSelector = "zone=a"
	if _, err := store.Pools.Update(t.Context(), e); err != nil {
		t.Fatal(err)
	}
	k.asked = nil
	r := podRequest("u1")
	r.ContainerID, r.IfName = "c2", "net1"
	_, err = b.Add(t.Context(), r)
	if e := agentapi.AsError(err); e == nil || !strings.Contains(e.Error(), "does not select node node-a") {
		t.Errorf("got %v", err)
	}
	if got := strings.Join(k.asked, ", "); !strings.HasSuffix(got, "node node-a") {
		t.Errorf("with a selector it asked %s", got)
	}
	k.node.Labels["zone"] = "a"
	if _, err := b.Add(t.Context(), r); err != nil {
		t.Error(err)
	}
}

func TestNodeName(t *testing.T) {
	for _, tt := range []struct {
		configured, bound, want string
		wrong                   bool
	}{
		{"", "node-a", "node-a", false},
		{"node-a", "node-a", "node-a", false},
		{"node-a", "", "node-a", false},
		{"node-b", "node-a", "", true}, // case D4
		{"", "", "", true},
	} {
		got, err := resolveNodeName(tt.configured, tt.bound, "/k")
		if got != tt.want || (err != nil) != tt.wrong {
			t.Errorf("configured %q, bound %q: %q, %v", tt.configured, tt.bound, got, err)
		}
		if e := agentapi.AsError(err); err != nil && e.Code != agentapi.CodeBadConfig {
			t.Errorf("code %d", e.Code)
		}
	}
}

// Without a valid kubeconfig STATUS returns code 50 and a DEL is queued, because the installation
// may write the kubeconfig soon.
func TestUnusableKubeconfig(t *testing.T) {
	garbled := filepath.Join(t.TempDir(), "kubeconfig")
	if err := os.WriteFile(garbled, []byte("s3cr3t"), 0o600); err != nil {
		t.Fatal(err)
	}
	for path, says := range map[string]string{garbled: "not a kubeconfig", garbled + ".none": "not found"} {
		c := plugin.Conf{
			LockFile: garbled + ".lock", StateDir: t.TempDir(),
			Datastore: plugin.Datastore{Type: plugin.StoreKubernetes, Kubeconfig: path},
		}
		b, err := DirectMode{}.Backend(t.Context(), c)
		if err != nil {
			t.Fatal(err)
		}
		e := agentapi.AsError(b.Status(t.Context()))
		if e == nil || e.Code != agentapi.CodeNotAvailable || !strings.Contains(e.Error(), says) || strings.Contains(e.Error(), "s3cr3t") {
			t.Errorf("got %v; want code 50 that says %q and quotes nothing", e, says)
		}
		agents := delqueue.New(serve.QueueDir(c.StateDir), "node-a", slog.New(slog.DiscardHandler))
		if err := b.Del(t.Context(), del("c1")); err != nil {
			t.Errorf("DEL: %v", err)
		}
		if there, err := agents.Has(attachment("c1")); err != nil || !there {
			t.Errorf("the agent finds no DEL: %v", err)
		}
	}
}

func TestANearMissIsLoggedAndThePodStarts(t *testing.T) {
	var log strings.Builder
	s, _, _ := service(t)
	b := backendKnowing(t, s, &known{
		pod:       kube.Meta{UID: "u1", NearMisses: []string{"allod.io/ipv4pools"}},
		namespace: kube.Meta{NearMisses: []string{"cni.projectcalico.org/ipv6pools"}},
	})
	b.defaultSpace.pods.attacher.Pods.Log = slog.New(slog.NewTextHandler(&log, nil))
	if _, err := b.Add(t.Context(), podRequest("u1")); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"WARN", "pod=web", "on=pod annotations=allod.io/ipv4pools", "on=namespace annotations=cni.projectcalico.org/ipv6pools", annotation.Prefix} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %q:\n%s", want, &log)
		}
	}
}
