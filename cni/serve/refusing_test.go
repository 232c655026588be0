// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"errors"
	"strings"
	"testing"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
)

// On a node with another node's name, only DEL is served (INV-10, case D4).
func TestRefusing(t *testing.T) {
	s, mem, _ := service(t)
	add(t, s, "c1")
	why := &agentapi.Error{Code: agentapi.CodeBadConfig, Msg: "another node"}
	var b agentapi.Backend = Refusing{Why: why, Release: s.Del}
	_, added := b.Add(t.Context(), agentapi.AddRequest{Attachment: attachment("c2"), Num4: 1})
	for verb, err := range map[string]error{
		"ADD":   added,
		"CHECK": b.Check(t.Context(), agentapi.CheckRequest{Attachment: attachment("c1")}),
		"GC":    b.GC(t.Context(), agentapi.GCRequest{Network: "net", Valid: []agentapi.Attachment{}}),
	} {
		if !errors.Is(err, why) {
			t.Errorf("%s: %v", verb, err)
		}
	}
	if e := agentapi.AsError(b.Status(t.Context())); e == nil || e.Code != agentapi.CodeNotAvailable || !strings.Contains(e.Msg, why.Msg) {
		t.Errorf("STATUS: %v", e)
	}
	if err := b.Del(t.Context(), agentapi.DelRequest{Attachment: attachment("c1")}); err != nil {
		t.Error(err)
	}
	left, err := ipam.New(mem.Store(), ipam.Options{}).IPsByHandle(t.Context(), ipam.SandboxHandle("net", "c1"), "")
	if err != nil || len(left) != 0 {
		t.Errorf("DEL left %v, %v", left, err)
	}
}
