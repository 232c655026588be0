// SPDX-License-Identifier: Apache-2.0

package socket

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/cni/agentapi"
)

// exchange is a recorded request with its response.
type exchange struct {
	Path    string `json:"path"`
	Request any    `json:"request"`
	Status  int    `json:"status"`
	Answer  any    `json:"answer"`
}

// exchanges are the Go values of the files in testdata/v0, by name. Each file is an exchange
// between plugin and agent of the first version. Never change these files: the messages of a
// later version get a directory of their own.
var exchanges = map[string]struct {
	ask   func(context.Context, agentapi.Backend) (agentapi.AddReply, error)
	reply agentapi.AddReply
	err   *agentapi.Error
	// isRequestUnread says that no agent reads the fields of the recorded request, so the plugin need not send them.
	isRequestUnread bool
}{
	"add": {ask: func(ctx context.Context, b agentapi.Backend) (agentapi.AddReply, error) {
		return b.Add(ctx, agentapi.AddRequest{
			Attachment: eth0, Pod: web0, Num4: 1, Num6: 1, Pools4: []string{"a", "10.0.0.0/8"}, Pools6: []string{"b"}, NeedGateway: true, BlockMask: true,
		})
	}, reply: agentapi.AddReply{Addresses: []agentapi.Address{frozen4, frozen6}}},
	"add-annotated": {ask: func(ctx context.Context, b agentapi.Backend) (agentapi.AddReply, error) {
		return b.Add(ctx, agentapi.AddRequest{Attachment: eth0, Num4: 1, Addrs: []netip.Addr{frozen4.Addr}})
	}, reply: agentapi.AddReply{
		Addresses: []agentapi.Address{frozen4, frozen6},
		Asked:     &agentapi.Asked{Num4: 1, Num6: 1, Addrs: []netip.Addr{frozen4.Addr, frozen6.Addr}},
	}},
	"add-refused": {ask: func(ctx context.Context, b agentapi.Backend) (agentapi.AddReply, error) {
		return b.Add(ctx, agentapi.AddRequest{Attachment: eth0, Num6: 1})
	}, err: &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: "no address is left", Details: "add a pool"}},
	"check": {ask: func(ctx context.Context, b agentapi.Backend) (agentapi.AddReply, error) {
		return agentapi.AddReply{}, b.Check(ctx, agentapi.CheckRequest{Attachment: eth0, Pod: web0, Addrs: []netip.Addr{frozen4.Addr}})
	}},
	"del": {ask: func(ctx context.Context, b agentapi.Backend) (agentapi.AddReply, error) {
		return agentapi.AddReply{}, b.Del(ctx, agentapi.DelRequest{Attachment: eth0, Pod: web0})
	}},
	"gc": {ask: func(ctx context.Context, b agentapi.Backend) (agentapi.AddReply, error) {
		return agentapi.AddReply{}, b.GC(ctx, agentapi.GCRequest{Network: eth0.Network, Valid: []agentapi.Attachment{eth0}})
	}},
	"gc-all": {ask: func(ctx context.Context, b agentapi.Backend) (agentapi.AddReply, error) {
		return agentapi.AddReply{}, b.GC(ctx, agentapi.GCRequest{Network: eth0.Network, Valid: []agentapi.Attachment{}})
	}},
	"status": {ask: func(ctx context.Context, b agentapi.Backend) (agentapi.AddReply, error) {
		return agentapi.AddReply{}, b.Status(ctx)
	}, isRequestUnread: true},
}

var (
	frozen4 = agentapi.Address{
		Addr: netip.MustParseAddr("10.64.0.5"), Block: netip.MustParsePrefix("10.64.0.0/26"),
		Pool: netip.MustParsePrefix("10.64.0.0/16"), Gateway: netip.MustParseAddr("10.64.0.1"),
	}
	frozen6 = agentapi.Address{Addr: netip.MustParseAddr("fd00::5"), Block: netip.MustParsePrefix("fd00::/122"), Pool: netip.MustParsePrefix("fd00::/64")}
)

// Plugin and agent are replaced one after the other. So today's agent must serve an older
// plugin, and today's plugin must work with an older agent. Both must also work with a newer
// peer, whose messages have unknown fields.
func TestPeersOfAnotherVersion(t *testing.T) {
	files, err := filepath.Glob("testdata/v0/*.json")
	must(t, err)
	if len(files) != len(exchanges) {
		t.Errorf("%d files, %d exchanges", len(files), len(exchanges))
	}
	for name, c := range exchanges {
		raw, err := os.ReadFile(filepath.Join("testdata", "v0", name+".json"))
		must(t, err)
		var old exchange
		must(t, json.Unmarshal(raw, &old))
		var means recorder // records the request
		_, _ = c.ask(t.Context(), &means)
		for version, peer := range map[string]exchange{
			"older": old,
			"newer": {old.Path, withMore(old.Request), old.Status, withMore(old.Answer)},
		} {
			t.Run(name+" of a plugin that is "+version, func(t *testing.T) {
				agent := &recorder{reply: c.reply}
				if c.err != nil {
					agent.err = c.err
				}
				status, answer := post(t, Handler(agent), peer.Path, peer.Request)
				if diff := cmp.Diff(means.got, agent.got, compare); diff != "" || status != old.Status {
					t.Errorf("status %d; the agent reads (-meant +read):\n%s", status, diff)
				}
				if lacks := missing("answer", old.Answer, answer); lacks != nil {
					t.Error(lacks)
				}
			})
			t.Run(name+" of an agent that is "+version, func(t *testing.T) {
				agent := &scripted{t: t, status: peer.Status, answer: peer.Answer}
				server := &httptest.Server{Listener: listen(t), Config: &http.Server{Handler: agent}}
				server.Start()
				reply, err := c.ask(t.Context(), agentapi.NewClient(server.Listener.Addr().String()))
				server.Close() // waits for the handler
				if diff := cmp.Diff(c.reply, reply, compare) + cmp.Diff(c.err, agentapi.AsError(err)); diff != "" {
					t.Errorf("the plugin reads (-meant +read):\n%s", diff)
				}
				if lacks := missing("request", old.Request, agent.got); (lacks != nil && !c.isRequestUnread) || agent.path != old.Path {
					t.Errorf("%s: %v", agent.path, lacks)
				}
			})
		}
	}
}

// An older plugin knows no handover. It must take a DEL that the agent has queued for a success.
func TestQueuedDelIsASuccessOnTheWire(t *testing.T) {
	agent := &recorder{err: &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: "token refused", Handover: &agentapi.Handover{}}}
	if status, answer := post(t, Handler(agent), agentapi.PathDel, agentapi.DelRequest{Attachment: eth0}); status != http.StatusOK {
		t.Errorf("status %d: %v", status, answer)
	}
}

// post sends a request as a plugin does, and returns the response.
func post(t *testing.T, h http.Handler, path string, request any) (status int, answer any) {
	t.Helper()
	body, err := json.Marshal(request)
	must(t, err)
	r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, path, bytes.NewReader(body))
	r.Header.Set("Content-Type", agentapi.ContentType)
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	must(t, json.Unmarshal(w.Body.Bytes(), &answer))
	return w.Code, answer
}

// scripted is an agent that records the request and returns a fixed response.
type scripted struct {
	t      *testing.T
	status int
	answer any

	path string
	got  any
}

func (s *scripted) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.path = r.URL.Path
	err := json.NewDecoder(r.Body).Decode(&s.got)
	w.WriteHeader(s.status)
	if err := errors.Join(err, json.NewEncoder(w).Encode(s.answer)); err != nil {
		s.t.Error(err)
	}
}

// withMore returns the JSON value v with an unknown field in every object.
func withMore(v any) any {
	switch v := v.(type) {
	case map[string]any:
		more := map[string]any{"fromTheFuture": map[string]any{"a": []any{1}}}
		for key, value := range v {
			more[key] = withMore(value)
		}
		return more
	case []any:
		more := make([]any, len(v))
		for i := range v {
			more[i] = withMore(v[i])
		}
		return more
	}
	return v
}

// missing returns an error if the JSON value now lacks a part of old. Additional fields are fine.
func missing(at string, old, now any) error {
	switch old := old.(type) {
	case map[string]any:
		fields, ok := now.(map[string]any)
		if !ok {
			return fmt.Errorf("%s: %v; want %v", at, now, old)
		}
		for key, value := range old {
			if err := missing(at+"."+key, value, fields[key]); err != nil {
				return err
			}
		}
		return nil
	case []any:
		list, ok := now.([]any)
		if !ok || len(list) != len(old) {
			return fmt.Errorf("%s: %v; want %v", at, now, old)
		}
		for i := range old {
			if err := missing(fmt.Sprintf("%s[%d]", at, i), old[i], list[i]); err != nil {
				return err
			}
		}
		return nil
	}
	if !reflect.DeepEqual(old, now) {
		return fmt.Errorf("%s: %v; want %v", at, now, old)
	}
	return nil
}
