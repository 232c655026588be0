// SPDX-License-Identifier: Apache-2.0

//go:build integration

package facts

import (
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/test/fixture"
)

// add makes a pod and returns it as the holder of 10.0.0.5.
func (c *cluster) add(name string, annotations map[string]string) owner.Holder {
	c.t.Helper()
	return owner.Holder{
		Type: block.Workload, Addr: netip.MustParseAddr("10.0.0.5"),
		Owner: block.Owner{Namespace: c.namespace, Pod: name, PodUID: c.pod(name, annotations), Node: c.node},
	}
}

// known has a Cache that runs until the test ends, and its logs.
type known struct {
	*ownerlookup.Cache
	live *ownerlookup.Live
	t    testing.TB
	log  *fixture.Log
	gets *fixture.Log // live reads
}

// know runs a Cache.
func know(t testing.TB, cfg *rest.Config) *known {
	t.Helper()
	o := &known{t: t, log: &fixture.Log{}, gets: &fixture.Log{}}
	cfg.Wrap(func(next http.RoundTripper) http.RoundTripper { return &reads{next, o.gets} })
	var err error
	o.Cache, err = ownerlookup.New(cfg, slog.New(slog.NewTextHandler(o.log, nil)))
	must(t, err)
	o.live = o.Live()
	keep(t, o.Run)
	return o
}

func (o *known) synced() *known {
	o.t.Helper()
	synced(o.t, o.WaitSynced)
	return o
}

// is waits until the Cache knows this presence of a holder. The API server must say the same.
func (o *known) is(h owner.Holder, want owner.Presence) {
	o.t.Helper()
	o.isLive(h, want)
	fixture.Await(o.t, "pod "+h.Pod+" is "+want.String(), func() bool { return o.Owners(h)[0] == want }, nil)
	o.isLive(h, want)
}

func (o *known) isLive(h owner.Holder, want owner.Presence) {
	o.t.Helper()
	if got, err := o.live.Owner(o.t.Context(), h); got != want || err != nil {
		o.t.Errorf("live, pod %s with UID %s is %v, %v; want %v", h.Pod, h.PodUID, got, err, want)
	}
}

// reads records the reads of single objects, and their form.
type reads struct {
	next http.RoundTripper
	to   *fixture.Log
}

// RoundTrip implements http.RoundTripper.
func (r *reads) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.RawQuery == "" {
		form := "whole "
		if strings.Contains(req.Header.Get("Accept"), "as=PartialObjectMetadata") {
			form = "metadata "
		}
		_, _ = r.to.Write([]byte(form + req.URL.Path + "\n"))
	}
	return r.next.RoundTrip(req)
}
