// SPDX-License-Identifier: Apache-2.0

package serve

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
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
)

var onCluster = NodeAccess{ReadLabels: func(context.Context) (map[string]string, error) { return nil, nil }}

func TestFailedAddNamesItsCause(t *testing.T) {
	var r AddInput
	r.Num4, r.Pools4 = 1, []string{"lan"}
	for want, err := range map[string]error{
		"{NoEligiblePool [lan]}": ipam.ErrNoPool, "{AddressCooling []}": ipam.ErrAddressCooling, "{AddressNotAllowed []}": ipam.ErrReserved,
		"{RolloutBlocked [dns]}": problem.Wrap(ipam.ErrAddressInUse, problem.RolloutBlocked, "dns"), "{Other []}": errors.New("x [allod:AddressKept ::1]"),
	} {
		if got, _ := problem.CutTag(onCluster.WordError(r, err).Error()); fmt.Sprint(got) != want {
			t.Errorf("%v: got %v, want %s", err, got, want)
		}
	}
}

func TestAddErrorOnAClusterAdvisesKubectl(t *testing.T) {
	r := AddInput{AddRequest: agentapi.AddRequest{Attachment: agentapi.Attachment{ContainerID: strings.Repeat("f", 64)}}}
	err := onCluster.WordError(r, problem.Errorf(`%w; run "%s"`, ipam.ErrExhausted, problem.OwnCommand("show pools")))
	want := ipam.ErrExhausted.Error() + `; run "kubectl allod show pools"`
	if text := agentapi.AsError(err).Msg; !errors.Is(err, ipam.ErrExhausted) || !strings.HasPrefix(text, want) || !strings.Contains(text, r.ContainerID) {
		t.Errorf("got %q; want %q, and then the container", text, want)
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
		err := onCluster.WordReadError(AddInput{}, fmt.Errorf("read pod shop/web: %w", cause))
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
		err := onCluster.WordReadError(AddInput{}, cause)
		if got, _ := problem.CutTag(err.Error()); (got.Code == problem.WebhookDown) != isBlamed {
			t.Errorf("%v has the cause %+v", cause, got)
		}
	}
}

func TestAddErrorBeginsWithTheCause(t *testing.T) {
	s, _, _ := service(t)
	for i := range 11 {
		add(t, s, fmt.Sprint("c", i))
	}
	late := agentapi.AddRequest{Attachment: attachment(strings.Repeat("f", 64)), Num4: 1}
	_, err := s.Add(t.Context(), late)
	if !errors.Is(err, ipam.ErrExhausted) {
		t.Fatal(err)
	}
	text := agentapi.AsError(err).Msg
	if !strings.HasPrefix(text, "pool v4 is full: 11 of 11") || !strings.Contains(text, "allod-agent show") || !strings.Contains(text, late.ContainerID) {
		t.Errorf("got %q; want the cause, advice for allod-agent, and the container", text)
	}
}
