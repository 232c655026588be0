// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"errors"
	"fmt"
	"testing"

	"github.com/containernetworking/cni/pkg/types"

	"github.com/allod/allod/test/fixture"
)

// CRI-O calls CHECK after every ADD, with the result that libcni has kept, and replaces the pod
// if CHECK fails. CHECK fails for a pod whose address was given to another pod. It never fails
// while the API server does not answer: neither without an agent, nor with an agent whose cache
// is uncertain after a write of direct mode.
func TestCheckByCRIO(t *testing.T) {
	c := newCluster(t)
	c.pools(dualPools)
	for _, with := range []string{"agent", "direct"} {
		t.Run(with, func(t *testing.T) {
			a := c.in(t).node(with, nil).newAgent()
			way := a.line()
			if with == "agent" {
				a.start()
				a.awaitReady()
			}
			run, cut := a.runtimeBy(way.Addr)
			list := a.ptp(dual)
			web, robbed := a.pod("web-"+with), a.pod("robbed-"+with)
			for _, s := range []*fixture.Sandbox{&web, &robbed} {
				s.Netns = newNetns(t, s.Pod).Path
				a.attach(run, list, *s)
				must(t, run.Check(t.Context(), list, *s))
			}
			for addr, id := range a.c.held() {
				if id == robbed.ContainerID && addr.Is4() {
					a.ok("DEL", a.conf(dual, nil), robbed)
					a.add(a.conf(nil, nil), a.c.podOn(a.name, namespace, "thief-"+with, map[string]string{ipAddrs: fmt.Sprintf("[%q]", addr)}))
				}
			}
			var e *types.Error
			if err := run.Check(t.Context(), list, robbed); !errors.As(err, &e) || e.Code != 100 {
				t.Errorf("CHECK of a pod whose address another has: %v", err)
			}

			way.Close()
			cut()
			must(t, run.Check(t.Context(), list, web))
			must(t, run.Check(t.Context(), list, robbed))
			a.ok("DEL", a.conf(object{"socket": a.dir + "/none"}, nil), a.pod("nobody-"+with)) // direct mode queues it
			must(t, run.Check(t.Context(), list, web))
			must(t, run.Status(t.Context(), list))
			if with == "agent" {
				a.verbose("[!] api-server: ask the API server")
			}
		})
	}
}
