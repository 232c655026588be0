// SPDX-License-Identifier: Apache-2.0

package tunnel_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/tunnel"
)

func stored(e tunnel.Endpoint) *v1alpha1.TunnelEndpoint {
	o := new(v1alpha1.TunnelEndpoint)
	e.WriteTo(o, time.Unix(1, 0))
	return o
}

func TestConditions(t *testing.T) {
	e := tunneltest.Cluster(1).Endpoints[0]
	e.Report(tunnel.Problemf(tunnel.HostFirewall, "one"), tunnel.Problemf(tunnel.HostFirewall, "two"))
	o := stored(e)
	wantSame(t, "Ready beside a warning", o.Status.Conditions[0].Status, metav1.ConditionTrue)

	e.Report(tunnel.Problem{Reason: tunnel.KernelRefused, Message: strings.Repeat("€", 50000)})
	e.WriteTo(o, time.Unix(2, 0))
	ready, warning, fault := o.Status.Conditions[0], o.Status.Conditions[1], o.Status.Conditions[2]
	wantSame(t, "Ready", []any{ready.Status, ready.Reason, ready.LastTransitionTime.Unix()}, []any{metav1.ConditionFalse, "KernelRefused", int64(2)})
	wantSame(t, "the warning", []any{warning.Message, warning.LastTransitionTime.Unix()}, []any{"one. two", int64(1)})
	wantSame(t, "the long message", fault.Message, strings.Repeat("€", 666)+"…")
	wantSame(t, "read back", tunnel.EndpointOf(o), e)
}

// An endpoint that is written and read stays the same, or its agent would write for ever. And no
// endpoint leads to an object that the kernel refuses, or to a route outside the pools.
func FuzzEndpoint(f *testing.F) {
	for _, spec := range []string{
		`{"underlayAddress":"192.0.2.12","tunnels":["vxlan","vxlan-v6"],"vtepMAC":"66:00:00:00:00:01","mtu":1400,"hostRoutes":[{"addr":"10.64.0.9","sequence":"7"},{"addr":"192.0.2.1","sequence":"7"}]}`,
		`{"underlayV6Address":"2001:db8::1","tunnels":["vxlan","vxlan-v6"],"vtepV6MAC":"66:00:00:00:00:01","vxlanTunnelAddress":"10.64.0.2"}`,
		`{"underlayAddress":"192.0.2.12","underlayNetwork":"192.0.2.12/24","underlayV6Network":"::/0","tunnels":["ipip","wireguard","geneve"],"standbyTunnels":["ipip","vxlan"]}`,
		`{"underlayV6Address":"2001:db8::1","standbyTunnels":["wireguard-v6"],"wireguardV6PublicKey":"BBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBA="}`,
		`{"underlayAddress":"224.0.0.1","tunnels":["vxlan","vxlan-v6"],"vtepMAC":"66:00:00:00:00:01"}`,
		`{"underlayAddress":"192.0.2.12","tunnels":["vxlan","vxlan-v6"],"vtepMAC":"ff:ff:ff:ff:ff:ff"}`,
		`{"underlayAddress":"192.0.2.12","tunnels":["vxlan","vxlan-v6"],"vtepMAC":"66:00:00:00:00:01","mtu":600,"hostRoutes":[{"addr":"fd00:64::9%x","sequence":"1"}]}`,
	} {
		f.Add(spec)
	}
	f.Fuzz(func(t *testing.T, spec string) {
		o := &v1alpha1.TunnelEndpoint{ObjectMeta: metav1.ObjectMeta{Name: "node-1"}}
		if json.Unmarshal([]byte(spec), &o.Spec) != nil {
			return
		}
		c := tunneltest.Cluster(2)
		c.Endpoints[1] = tunnel.EndpointOf(o)
		wantSame(t, "read back", tunnel.EndpointOf(stored(c.Endpoints[1])), c.Endpoints[1])
		d := tunnel.Plan(c, tunneltest.Node(0))
		for _, e := range d.FDB {
			if !e.Dst.Is4() || !e.Dst.IsGlobalUnicast() || e.MAC[0]&1 != 0 {
				t.Errorf("%v", e)
			}
		}
		for _, r := range d.Routes {
			if !c.Pools[0].Spec.CIDR.Overlaps(r.Dst) && !c.Pools[1].Spec.CIDR.Overlaps(r.Dst) || r.Via.Is6() && r.MTU < tunnel.MinMTU6 {
				t.Errorf("%v with MTU %d", r, r.MTU)
			}
		}
	})
}
