// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/plugin"
)

// silent is an agent that receives a DEL and never replies.
type silent struct{ recorder }

func (*silent) Del(ctx context.Context, _ agentapi.DelRequest) error {
	<-ctx.Done()
	return fmt.Errorf("%w: %w", agentapi.ErrNoAnswer, ctx.Err())
}

// INV-10: if the agent hangs, direct mode serves the DEL before the runtime gives up.
func TestDelDoesNotWaitForASilentAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		started := time.Now()
		var direct time.Duration
		f := fallback{agent: &silent{}, direct: func(error) (agentapi.Backend, error) {
			direct = time.Since(started)
			return &recorder{}, nil
		}}
		ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
		defer cancel()
		if err := f.Del(ctx, agentapi.DelRequest{}); err != nil || direct != delTimeout {
			t.Errorf("direct mode after %v, %v", direct, err)
		}
	})
}

// A reply of the agent is final, even an error, and even for a DEL.
func TestAnAnswerStands(t *testing.T) {
	refusal := &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: "store away"}
	for _, want := range []error{nil, refusal} {
		f := fallback{agent: &recorder{err: want}, direct: func(error) (agentapi.Backend, error) { return nil, errors.New("went direct") }}
		_, addErr := f.Add(t.Context(), agentapi.AddRequest{})
		for verb, err := range map[string]error{
			"ADD":    addErr,
			"CHECK":  f.Check(t.Context(), agentapi.CheckRequest{}),
			"DEL":    f.Del(t.Context(), agentapi.DelRequest{}),
			"GC":     f.GC(t.Context(), agentapi.GCRequest{}),
			"STATUS": f.Status(t.Context()),
		} {
			if !errors.Is(err, want) {
				t.Errorf("%s: got %v, want %v", verb, err, want)
			}
		}
	}
}

// The agent hands every request over, and its replies go through the socket. A DEL succeeds even if direct
// mode cannot run, because the agent has queued it.
func TestHandover(t *testing.T) {
	refusal := &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: "token refused", Handover: &agentapi.Handover{}}
	agent := agentapi.NewClient(serveAgent(t, &recorder{err: refusal}))
	wentDirect, calls := errors.New("went direct"), 0
	f := fallback{agent: agent, direct: func(error) (agentapi.Backend, error) { calls++; return nil, wentDirect }}
	a := agentapi.Attachment{Network: "net", ContainerID: "c1", IfName: "eth0"}
	_, addErr := f.Add(t.Context(), agentapi.AddRequest{Attachment: a, Num4: 1})
	for verb, err := range map[string]error{
		"ADD":    addErr,
		"GC":     f.GC(t.Context(), agentapi.GCRequest{Network: a.Network, Valid: []agentapi.Attachment{}}),
		"STATUS": f.Status(t.Context()),
	} {
		if !errors.Is(err, wentDirect) {
			t.Errorf("%s: %v", verb, err)
		}
	}
	calls = 0
	if err := f.Del(t.Context(), agentapi.DelRequest{Attachment: a}); err != nil || calls != 1 {
		t.Errorf("DEL: %v after %d tries of direct mode; want success after one", err, calls)
	}
}

// No pod of a cluster may get an address from an embedded store that happens to be on the node.
func TestHandoverNeedsTheStoreOfTheCluster(t *testing.T) {
	refusal := &agentapi.Error{Code: agentapi.CodeTryAgain, Msg: "token refused", Handover: &agentapi.Handover{}}
	c := plugin.Conf{Datastore: plugin.Datastore{Kubeconfig: filepath.Join(t.TempDir(), "none"), Path: t.TempDir()}}
	if b, err := backendWithoutAgent(c, refusal); !errors.Is(err, refusal) {
		t.Errorf("backend %T, %v; want the agent's error", b, err)
	}
}
