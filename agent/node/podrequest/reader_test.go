// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"errors"
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam/block"
)

// plainFacts have pods and namespaces that ask for nothing.
type plainFacts struct{ ObjectReader }

func (plainFacts) Pod(context.Context, string, string, string) (kube.Meta, error) {
	return kube.Meta{UID: "u1"}, nil
}

func (plainFacts) Namespace(context.Context, string) (kube.Meta, error) { return kube.Meta{}, nil }

// servedSandbox has every interface from Allod.
type servedSandbox struct {
	err error
}

func (s servedSandbox) SandboxHas(context.Context, string, string, string) (bool, error) {
	return s.err == nil, s.err
}

func requestOn(ifName string) agentapi.AddRequest {
	return agentapi.AddRequest{Attachment: agentapi.Attachment{Network: "a", IfName: ifName}, Pod: agentapi.Pod{Namespace: "shop", Name: "db-0"}}
}

func TestPlainAddressStaysWithAllodsFirstInterface(t *testing.T) {
	for _, key := range []string{annotation.AddrsKey, annotation.ReplicaIPsKey} {
		pod := kube.Meta{Controller: block.StatefulSetKind + "/db", Annotations: map[string]string{key: "10.1.0.5"}}
		s := newReader(t, pod)
		s.Sandboxes = servedSandbox{}
		for ifName, want := range map[string]int{"eth0": 1, "net1": 0} {
			got, err := s.Read(t.Context(), requestOn(ifName))
			listed, errList := ListStatic(requestOn(ifName), pod, true)
			if err = errors.Join(err, errList); err != nil || len(got.ListFixed()) != want || len(listed) != want {
				t.Errorf("%s on %s: %v and %v, %v", key, ifName, got.ListFixed(), listed, err)
			}
		}
		s.Sandboxes = servedSandbox{err: context.Canceled}
		if got, err := s.Read(t.Context(), requestOn("net1")); !errors.Is(err, context.Canceled) {
			t.Errorf("%s, while the first interface is unknown: %v, %v", key, got.ListFixed(), err)
		}
	}
}

func TestDefaultRouteOfMultusIsForItsOwnInterface(t *testing.T) {
	rd := newReader(t, kube.Meta{Networks: multus.ParseNetworks(`[{"name": "a"}, {"name": "a", "default-route": ["10.1.0.1"]}]`, "shop")})
	for ifName, want := range map[string]int{"eth0": 0, "net1": 0, "net2": 1} {
		if got, err := rd.Read(t.Context(), requestOn(ifName)); err != nil || len(got.DefaultRouters) != want {
			t.Errorf("%s: %v, %v", ifName, got.DefaultRouters, err)
		}
	}
}

func TestInvalidAnnotationBesideReplicaIPsListsNoAddress(t *testing.T) {
	pod := kube.Meta{Controller: block.StatefulSetKind + "/db", Annotations: map[string]string{annotation.ReplicaIPsKey: "10.1.0.5", annotation.AddrsKey: "10.1.0.6"}}
	if got, err := ListStatic(requestOn("eth0"), pod, false); err == nil {
		t.Errorf("got %v", got)
	}
}

func TestRequestOfAStickyPodSaysSo(t *testing.T) {
	for want, annotations := range map[bool]map[string]string{true: {annotation.StickyKey: "Retain"}, false: nil} {
		rd := newReader(t, kube.Meta{Controller: block.StatefulSetKind + "/db", Annotations: annotations})
		if got, err := rd.Read(t.Context(), requestOn("eth0")); err != nil || got.IsSticky != want {
			t.Errorf("%v: got %t, %v", annotations, got.IsSticky, err)
		}
	}
}
