// SPDX-License-Identifier: Apache-2.0

package direct

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/text/refusal"
	"github.com/allod/allod/ipam"
)

// plainCluster has no annotations. Reading the pod fails with err.
type plainCluster struct{ err error }

func (c plainCluster) Inform(_ context.Context, r agentapi.AddRequest) (Informed, error) {
	return Informed{AddRequest: r}, c.err
}

func (plainCluster) NodeLabels(context.Context) (map[string]string, error) { return nil, nil }

func TestAddErrorBeginsWithTheCause(t *testing.T) {
	s, _, _ := service(t)
	for i := range 11 {
		add(t, s, fmt.Sprint("c", i))
	}
	late := agentapi.AddRequest{Attachment: attachment(strings.Repeat("f", 64)), Num4: 1}
	for program, cluster := range map[string]Cluster{"allod-agent": nil, "kubectl allod": plainCluster{}} {
		s.Cluster = cluster
		_, err := s.Add(t.Context(), late)
		if !errors.Is(err, ipam.ErrExhausted) {
			t.Fatal(err)
		}
		text := agentapi.AsError(err).Msg
		if !strings.HasPrefix(text, "pool v4 is full: 11 of 11") || !strings.Contains(text, program+" show") || !strings.Contains(text, late.ContainerID) {
			t.Errorf("got %q; want the cause, advice for %s, and the container", text, program)
		}
	}
}

func TestAddErrorNamesAnAPIServerThatIsDown(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	server.Close()
	_, refused := server.Client().Get(server.URL + "/api/v1/namespaces/shop/pods/web")
	for says, cause := range map[string]error{
		"is unreachable": refused,
		"did not answer": &url.Error{Op: "Get", URL: server.URL, Err: context.DeadlineExceeded},
	} {
		s, _, _ := service(t)
		s.Cluster = plainCluster{fmt.Errorf("read pod shop/web: %w", cause)}
		_, err := s.Add(t.Context(), agentapi.AddRequest{Attachment: attachment("c1"), Num4: 1})
		want := "the API server " + server.Listener.Addr().String() + " " + says
		if !errors.Is(err, cause) || !strings.HasPrefix(err.Error(), want) || agentapi.AsError(err).Code != agentapi.CodeTryAgain {
			t.Errorf("got %v; want %q", err, want)
		}
	}
}

func TestAddErrorBlamesAWebhookOnlyInTheServersWords(t *testing.T) {
	const words = `Internal error occurred: failed calling webhook "policy.example.com": connection refused`
	for cause, isBlamed := range map[error]bool{
		errors.New(words): true,
		fmt.Errorf("annotation: %q is no pool", words):                              false,
		fmt.Errorf("annotation: %q is not %q", "failed calling webhook ", "Retain"): false,
	} {
		s, _, _ := service(t)
		s.Cluster = plainCluster{cause}
		_, err := s.Add(t.Context(), agentapi.AddRequest{Attachment: attachment("c1"), Num4: 1})
		if got, _ := refusal.Cut(err.Error()); (got.Code == refusal.WebhookDown) != isBlamed {
			t.Errorf("%v has the cause %+v", cause, got)
		}
	}
}
