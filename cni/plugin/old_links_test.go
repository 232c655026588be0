// SPDX-License-Identifier: Apache-2.0

//go:build linux

package plugin

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/allod/allod/cni/agentapi"
)

// agentWithOldLink gives an address once the request has an answer for its link.
type agentWithOldLink struct {
	agentapi.Backend
	link   agentapi.OldLink
	served *agentapi.AddRequest
}

func (a *agentWithOldLink) Add(_ context.Context, r agentapi.AddRequest) (agentapi.AddReply, error) {
	if !slices.Contains(slices.Concat(r.Removed, r.Skipped), a.link) {
		return agentapi.AddReply{OldLinks: []agentapi.OldLink{a.link}}, nil
	}
	a.served = &r
	return agentapi.AddReply{}, nil
}

func TestAddDeletesOldLinksFirst(t *testing.T) {
	refused := errors.New("operation not supported")
	for name, tt := range map[string]struct {
		isOfOtherPod        bool
		err                 error
		isServed, isRemoved bool
	}{
		"the link is deleted":         {isServed: true, isRemoved: true},
		"the pod's own link stays":    {err: refused},
		"the link of another pod too": {isOfOtherPod: true, err: refused, isServed: true},
	} {
		agent := &agentWithOldLink{link: agentapi.OldLink{IfName: "eth0", IsOfOtherPod: tt.isOfOtherPod}}
		_, err := AddWithoutOldLinks(t.Context(), agent, agentapi.AddRequest{}, func(agentapi.OldLink) error { return tt.err })
		isServed := agent.served != nil
		if isServed != tt.isServed || (err == nil) != isServed || (isServed && len(agent.served.Removed) > 0) != tt.isRemoved {
			t.Errorf("%s: got %v, and the agent has served %+v", name, err, agent.served)
		}
	}
}

// No link is called "none", so nothing is deleted even if the test fails.
func TestOnlyTheSameNetnsHasAnOldLink(t *testing.T) {
	const path = "/proc/self/ns/net"
	held, err := os.Open(path) // like a mount, it keeps the times of the inode
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	own, err := identifyNetns(path)
	if exists, errHas := HasNetns(own); err != nil || !exists {
		t.Fatalf("the test's own namespace is not found: %v, %v", err, errHas)
	}
	plain := filepath.Join(t.TempDir(), "unmounted")
	if err := os.WriteFile(plain, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if n, err := identifyNetns(plain); err == nil || n != (agentapi.Netns{Path: plain}) {
		t.Errorf("a plain file is the namespace %+v", n)
	}
	for name, n := range map[string]agentapi.Netns{
		"the path is reused":      {Path: path, Inode: own.Inode + 1, MountedAt: own.MountedAt},
		"the inode is reused too": {Path: path, Inode: own.Inode, MountedAt: own.MountedAt - 1},
		"it is unmounted":         {Path: plain},
		"the path is gone":        {Path: plain + "-and-removed"},
	} {
		exists, err := HasNetns(n)
		if err := errors.Join(err, removeOldLink(agentapi.OldLink{Netns: n, IfName: "none"})); exists || err != nil {
			t.Errorf("%s: got %t, %v", name, exists, err)
		}
	}
}
