// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"errors"
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// plainFacts have pods and namespaces that ask for nothing.
type plainFacts struct{ Facts }

func (plainFacts) Pod(context.Context, string, string, string) (kube.Meta, error) {
	return kube.Meta{UID: "u1"}, nil
}

func (plainFacts) Namespace(context.Context, string) (kube.Meta, error) { return kube.Meta{}, nil }

// An ordinary pod has no function of its own that serves it, and must still get its entry in the ledger (INV-1).
func TestOrdinaryAddIsSupervised(t *testing.T) {
	errRefused := errors.New("refused")
	s := Surroundings{Facts: plainFacts{}, IPAM: &ipam.Client{}, Supervise: func(pod kube.Meta, _ block.Keeper, serve attach) attach {
		if pod.UID != "u1" || serve == nil {
			t.Errorf("the pod is %+v, and can be served: %t", pod, serve != nil)
		}
		return func(context.Context, ipam.AttachRequest) (ipam.Assigned, error) { return ipam.Assigned{}, errRefused }
	}}
	got, err := s.Inform(t.Context(), agentapi.AddRequest{Attachment: agentapi.Attachment{IfName: "eth0"}, Pod: agentapi.Pod{Namespace: "shop", Name: "web"}})
	if err != nil || got.Attach == nil {
		t.Fatalf("got %+v, %v", got, err)
	}
	if _, err := got.Attach(t.Context(), ipam.AttachRequest{}); !errors.Is(err, errRefused) {
		t.Errorf("the ADD: %v", err)
	}
}
