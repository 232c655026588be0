// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"os"
	"strings"
	"testing"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
)

// If STATUS fails, the runtime makes the node NotReady. STATUS does not fail for a pool that is
// full, missing, of another family or being retired: the ADD reports that, and /readyz?verbose
// says that no pool serves. STATUS fails if the state directory cannot store a DEL.
func TestStatus(t *testing.T) {
	c := newCluster(t)
	with, without := c.node("with", nil).startAgent(), c.node("without", nil)
	none := fixture.Sandbox{}
	says := func(code uint, ipam object, words ...string) {
		t.Helper()
		for _, n := range []*node{with.node, without} {
			n.ok("STATUS", n.conf(ipam, nil), none)
			n.refused("ADD", n.conf(ipam, nil), n.pod("web-"+fixture.Digest(n.name + words[0])[:8]), code, words...)
		}
	}
	says(7, nil, "there is no IPv4 pool")
	with.verbose("[!] pools: no eligible IP pool")
	c.pools(poolManifest("v4", "cidr: 10.64.0.0/31, blockSize: 31"))
	holds := []fixture.Sandbox{with.pod("a"), with.pod("b")}
	for _, s := range holds {
		with.add(with.conf(nil, nil), s)
	}
	with.verbose("[+] pools")
	says(11, nil, "pool v4 is full")
	says(7, object{"families": []string{"IPv6"}}, "there is no IPv6 pool")
	c.patch(v1alpha1.KindPool, "v4", `{"spec":{"disabled":true}}`) // the last pool is retired
	c.cached()
	says(7, nil, "is disabled")
	must(t, c.kinds.Resource(v1alpha1.Resource(v1alpha1.KindPool)).Delete(t.Context(), "v4", deleteNow))
	c.cached()
	says(7, nil, "v4")
	with.verbose("[!] pools: no eligible IP pool")
	for _, s := range holds {
		with.ok("DEL", with.conf(nil, nil), s)
	}
	c.counts(0)

	for _, n := range []*node{with.node, without} {
		must(t, os.RemoveAll(n.state()))
		writeFile(t, n.state(), "")
		n.refused("STATUS", n.conf(nil, nil), none, 50, n.state(), "the DEL queue is not writable", "set ipam.stateDir")
		n.refused("STATUS", n.conf(object{"mask": 7}, nil), none, 50, "ipam.mask")
	}
}

// verbose waits until the output of /readyz?verbose contains words.
func (a *agent) verbose(words string) {
	a.t.Helper()
	var body string
	fixture.Await(a.t, "/readyz?verbose says "+words, func() bool {
		_, body = a.get("/readyz?verbose")
		return strings.Contains(body, words)
	}, func() string { return body })
}
