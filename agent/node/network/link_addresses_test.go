// SPDX-License-Identifier: Apache-2.0

package network

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// endpointWatch is an http.RoundTripper that answers each call with a watch of these endpoints.
type endpointWatch []tunnel.Endpoint

func (all endpointWatch) RoundTrip(r *http.Request) (*http.Response, error) {
	object := func() *v1alpha1.TunnelEndpoint {
		return &v1alpha1.TunnelEndpoint{TypeMeta: metav1.TypeMeta{APIVersion: v1alpha1.GroupVersion.String(), Kind: "TunnelEndpoint"}}
	}
	var initial bytes.Buffer
	write := func(kind string, o *v1alpha1.TunnelEndpoint) {
		o.ResourceVersion = "1"
		_ = json.NewEncoder(&initial).Encode(map[string]any{"type": kind, "object": o}) // a buffer does not fail
	}
	for _, e := range all {
		o := object()
		e.WriteTo(o, time.Now())
		o.Name = e.Node
		write("ADDED", o)
	}
	end := object()
	end.Annotations = map[string]string{metav1.InitialEventsAnnotationKey: "true"}
	write("BOOKMARK", end)
	changes, w := io.Pipe()
	context.AfterFunc(r.Context(), func() { _ = w.Close() })
	body := io.NopCloser(io.MultiReader(&initial, changes))
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {"application/json"}}, Body: body}, nil
}

// A peer's tunnel address shows that a missing block was lost, so no node may create it empty (INV-1). The node's own
// address is no such sign, because the node restores its own records.
func TestHasPeerAddressIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		endpoint := func(node, addr string) tunnel.Endpoint {
			e := tunnel.Endpoint{Node: node, Active: tunnel.SetOf(tunnel.Type{Encap: tunnel.IPIP, Family: pool.V4})}
			e.Underlay.V4, e.Addresses[tunnel.IPIP].V4 = netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr(addr)
			return e
		}
		api := &rest.Config{Host: "http://api.invalid", Transport: endpointWatch{endpoint("node-0", "10.0.0.1"), endpoint("node-1", "10.0.1.1")}}
		n, err := New(Agent{Node: "node-0", API: api, Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		go n.sources.endpoints.Run(t.Context())
		synctest.Wait()
		for cidr, want := range map[string]bool{"10.0.0.0/24": false, "10.0.1.0/24": true, "10.0.2.0/24": false} {
			if got := n.HasPeerAddressIn(netip.MustParsePrefix(cidr)); got != want {
				t.Errorf("%s: got %t", cidr, got)
			}
		}
	})
}
