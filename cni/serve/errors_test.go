// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

var onCluster = Space{Pods: inCluster{}}

type inCluster struct{ Pods }

func (inCluster) AreInCluster() bool { return true }

func TestFailedAddNamesItsCause(t *testing.T) {
	var r AddInput
	r.V4.Count, r.V4.Pools = 1, []string{"lan"}
	for want, err := range map[string]error{
		"{NoEligiblePool [lan]}": ipam.ErrNoPool, "{AddressCooling []}": ipam.ErrAddressCooling, "{AddressNotAllowed []}": ipam.ErrReserved,
		"{RolloutBlocked [dns]}": problem.Wrap(ipam.ErrAddressInUse, problem.RolloutBlocked, "dns"), "{Other []}": errors.New("x [allod:AddressKept ::1]"),
	} {
		if got, _ := problem.CutTag(onCluster.WordError(r, err).Error()); fmt.Sprintf("{%s %v}", got.Code, got.Subjects) != want {
			t.Errorf("%v: got %v, want %s", err, got, want)
		}
	}
}

func TestAddErrorOnAClusterAdvisesKubectl(t *testing.T) {
	r := AddInput{Sent: agentapi.AddRequest{Attachment: agentapi.Attachment{ContainerID: strings.Repeat("f", 64)}}}
	err := onCluster.WordError(r, problem.Errorf(`%w; run "%s"`, ipam.ErrExhausted, problem.OwnCommand("show pools")))
	want := ipam.ErrExhausted.Error() + `; run "kubectl allod show pools"`
	if text := agentapi.AsError(err).Msg; !errors.Is(err, ipam.ErrExhausted) || !strings.HasPrefix(text, want) || !strings.Contains(text, r.Sent.ContainerID) {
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
	want := problem.Cause{Code: problem.PoolFull, Subjects: []string{"v4"}, Full: []problem.FullPart{{Pool: "v4", Usable: 11}}}
	if got, _ := problem.FindCause(err); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	text := agentapi.AsError(err).Msg
	if !strings.HasPrefix(text, "pool v4 is full: 11 of 11") || !strings.Contains(text, "allod-agent show") || !strings.Contains(text, late.ContainerID) {
		t.Errorf("got %q; want the cause, advice for allod-agent, and the container", text)
	}
}

// detailsIn04ad5e65 is what the commands of that release remove from an Event, once they have cut out its tag.
var detailsIn04ad5e65 = regexp.MustCompile(`( \(IPv[46] for [^()]*\))? \((requested by .*; )?ADD \S+ of container [^()]*\)`)

func TestEventHasItsSentenceBeforeTheTagAndItsDetailsBehindIt(t *testing.T) {
	s, _, _ := service(t)
	taken := add(t, s, "holder").Addr
	for detail, c := range map[string]struct {
		request  agentapi.AddRequest
		sentence string // its beginning
	}{
		`container "holder"`:   {agentapi.AddRequest{Addrs: []netip.Addr{taken}}, taken.String() + " is in use by "},
		"IPv6 for node node-a": {agentapi.AddRequest{Num6: 1}, ipam.ErrNoPool.Error()},
	} {
		c.request.Attachment = attachment("late")
		_, err := s.Add(t.Context(), c.request)
		if !strings.Contains(err.Error(), detail) || strings.Contains(err.Error(), "[allod:") {
			t.Errorf("on one host: got %q, want %q and no tag", err, detail)
		}
		reworded, _ := errors.AsType[rewordedError](err)
		event := onCluster.WordError(AddInput{Sent: c.request, Request: RequestOf(c.request), By: "pod annotation a"}, reworded.cause).Error()
		sentence, details, _ := strings.Cut(event, " [allod:")
		if !strings.HasPrefix(sentence, c.sentence) || !strings.Contains(sentence, "pod annotation a") || strings.Contains(sentence, detail) {
			t.Errorf("%q has the wrong sentence", event)
		}
		if !strings.Contains(details, detail) || !strings.Contains(details, "container late") {
			t.Errorf("%q lacks details", event)
		}
		_, rest := problem.CutTag(event)
		if problem.CutDetails(rest) != sentence || detailsIn04ad5e65.ReplaceAllString(rest, "") != sentence {
			t.Errorf("the commands of some version do not find the sentence of %q", event)
		}
	}
}

func TestCauseIsTheSameAsAValueAndInTheTag(t *testing.T) {
	badPod := problem.Wrap(&agentapi.Error{Code: agentapi.CodeBadConfig, Msg: "wrong"}, problem.BadAnnotation)
	for _, c := range []struct {
		err  error
		want problem.Cause
	}{
		{onCluster.WordReadError(AddInput{}, badPod), problem.Cause{Code: problem.BadAnnotation}},
		{onCluster.WordError(AddInput{Request: choice.Request{Fixed: []choice.FixedIP{{Addr: netip.MustParseAddr("10.0.0.5"), Source: choice.Reserved}}}}, ipam.ErrReserved), problem.Cause{Code: problem.AddressNotAllowed, Subjects: []string{"10.0.0.5"}, IsReservedForMAC: true}},
	} {
		asValue, _ := problem.FindCause(c.err)
		inTag, _ := problem.CutTag(agentapi.AsError(c.err).Msg)
		if !reflect.DeepEqual(asValue, c.want) || !reflect.DeepEqual(inTag, c.want) || agentapi.AsError(c.err).Code != agentapi.CodeBadConfig {
			t.Errorf("%v: got %+v and %+v, want %+v", c.err, asValue, inTag, c.want)
		}
	}
}

func TestOnlyAWholePoolOrOneRangeIsCalledFull(t *testing.T) {
	five, web := big.NewInt(5), pool.AddressRange{Name: "web"}
	err := &ipam.ExhaustedError{Pools: []ipam.PoolReport{
		{Name: "whole", Usable: five},
		{Name: "one", Usable: five, Ranges: []pool.AddressRange{web}},
		{Name: "two", Usable: five, Ranges: []pool.AddressRange{web, {Name: "db"}}},
		{Name: "reserved", Usable: new(big.Int)},
	}}
	want := []problem.FullPart{{Pool: "whole", Usable: 5}, {Pool: "one", Range: "web", Usable: 5}}
	if got := listFullParts(err); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if err.Found = 1; listFullParts(err) != nil {
		t.Error("pools are full although the search has found an address")
	}
}

func TestThrottledAddStartsWithItsCause(t *testing.T) {
	if describeOutage(fmt.Errorf("claim a block: %w", datastore.ErrBusy)) == "" {
		t.Error("the error starts with the step that has failed")
	}
}

func TestDelPassesTheOtherMachineOn(t *testing.T) {
	if got := ToDetachRequest(agentapi.DelRequest{AnsweredBy: otherMachineMAC}); got.AnsweredBy != otherMachineMAC {
		t.Errorf("got %+v", got)
	}
}
