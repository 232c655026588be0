// SPDX-License-Identifier: Apache-2.0

package hostcheck

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/agent/node/report"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

var podIP, oldGateway, poolGateway = netip.MustParseAddr("10.64.0.5"), netip.MustParseAddr("10.64.0.1"), netip.MustParseAddr("10.64.0.2")

const veth, neighboursVeth = 7, 8

var neighbour = kube.PodState{Meta: kube.Meta{UID: "u9"}, IPs: []netip.Addr{netip.MustParseAddr("10.64.0.9")}}

// scene is a node with one pod on the default network, and its kernel.
type scene struct {
	pod     kube.PodState
	network podnetwork.Network
	record  Record
	link    RoutedLink
	veths   []int // the first is the pod's own, if it has one
	repair  HostSide
	refusal error // of SetUp
}

func newScene() *scene {
	owner := block.Owner{PodUID: "u1", Network: "net", ContainerID: "c1"}
	return &scene{
		pod:     kube.PodState{Namespace: "shop", Name: "web", Meta: kube.Meta{UID: "u1"}, IPs: []netip.Addr{podIP}, HasHostPorts4: true, HasHostPorts6: true},
		network: podnetwork.Network{Name: "net", IPAM: podnetwork.Allod, Plugin: "ptp", HasPortmap: true},
		record:  Record{block.Slot{State: block.Allocated, Type: block.Workload, Active: owner}, poolGateway},
		link:    RoutedLink{veth, []netip.Addr{oldGateway}, true}, veths: []int{veth},
	}
}

func (s *scene) node() NodeView {
	return NodeView{
		Pods:       func() []kube.PodState { return []kube.PodState{s.pod, neighbour} },
		Network:    func() podnetwork.Network { return s.network },
		FindRecord: func(context.Context, netip.Addr) Record { return s.record },
	}
}

func (s *scene) ReadRoutedLinks([]netip.Addr) (map[netip.Addr]RoutedLink, error) {
	return map[netip.Addr]RoutedLink{podIP: s.link, neighbour.IPs[0]: {neighboursVeth, []netip.Addr{oldGateway}, true}}, nil
}

func (s *scene) HasLink(index int) bool { return slices.Contains(s.veths, index) }

func (s *scene) FindVeths([]netip.Addr) (map[netip.Addr][]int, error) {
	return map[netip.Addr][]int{podIP: s.veths}, nil
}

func (s *scene) SetUp(_ netip.Addr, side HostSide) error {
	if s.refusal == nil {
		s.repair = side
	}
	return s.refusal
}

// expectError asserts that err has these words, or that it is nil if they are "".
func expectError(t *testing.T, err error, words string) {
	t.Helper()
	if (err == nil) != (words == "") || (err != nil && !strings.Contains(err.Error(), words)) {
		t.Errorf("got %v, want %q", err, words)
	}
}

func expectPodsError(t *testing.T, err error, words string) {
	t.Helper()
	expectError(t, err, words)
	if e, ok := errors.AsType[*report.PodsError](err); words != "" && (!ok || len(e.Pods) != 1 || !strings.Contains(e.Text, e.Pods[0])) {
		t.Errorf("%#v does not list its pod", err)
	}
}

func TestPodLinks(t *testing.T) {
	for name, tt := range map[string]struct {
		isAgentNew bool // it has never seen the link complete
		change     func(*scene)
		repairedTo netip.Addr
		err        string
	}{
		"keeps its gateway":     {change: func(*scene) {}, repairedTo: oldGateway},
		"before the agent":      {isAgentNew: true, change: func(*scene) {}, repairedTo: poolGateway},
		"after a boot":          {isAgentNew: true, change: func(s *scene) { s.veths = nil }},
		"gone before the agent": {isAgentNew: true, change: func(s *scene) { s.veths, s.record.Since = nil, time.Now() }, err: "gone"},
		"an edited pool":        {isAgentNew: true, change: func(s *scene) { s.record.Gateway = netip.Addr{} }, err: "may have changed"},
		"another address":       {change: func(s *scene) { s.link = RoutedLink{veth, []netip.Addr{poolGateway}, true} }, repairedTo: oldGateway},
		"an unusable link":      {change: func(s *scene) { s.link = RoutedLink{veth, []netip.Addr{oldGateway}, false} }, repairedTo: oldGateway},
		"a twin":                {isAgentNew: true, change: func(s *scene) { s.veths = []int{veth, neighboursVeth} }, repairedTo: poolGateway},
		"a twin in doubt":       {isAgentNew: true, change: func(s *scene) { s.veths = []int{veth, 9} }},
		"a twin of a known pod": {change: func(s *scene) { s.veths = []int{veth, 9} }, repairedTo: oldGateway},
		"only the twin is left": {change: func(s *scene) { s.veths = []int{neighboursVeth} }, err: "gone"},
		"link gone":             {change: func(s *scene) { s.veths = nil }, err: "shop/web (10.64.0.5: its link is gone)"},
		"link down":             {change: func(s *scene) { s.refusal = errors.New("down") }, err: "shop/web (10.64.0.5: down)"},
		"bridge":                {isAgentNew: true, change: func(s *scene) { s.network.Plugin = "bridge" }},
		"an earlier network":    {change: func(s *scene) { s.record.Active.Network = "old" }, err: "route"},
		"a secondary network": {change: func(s *scene) {
			s.pod.IPs, s.pod.Secondary = nil, []kube.ReportedAddress{{Addr: podIP, Interface: "net1"}}
		}, err: "route"},
		"another pod's IP":     {change: func(s *scene) { s.record.Active.PodUID = "u2" }},
		"released":             {change: func(s *scene) { s.record.State = block.Free }},
		"no sandbox on record": {change: func(s *scene) { s.record.Active.ContainerID = "" }},
		"no sandbox":           {change: func(s *scene) { s.pod.LacksSandbox = true }},
		"ended":                {change: func(s *scene) { s.pod.Terminal = true }},
		"migrating": {change: func(s *scene) {
			s.record.Type, s.record.Alternate = block.VM, block.Owner{Namespace: "shop", Pod: "target", PodUID: "u2"}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newScene()
				links := &PodLinks{NodeView: s.node(), Kernel: s, Booted: time.Now(), Log: slog.New(slog.DiscardHandler)}
				if !tt.isAgentNew {
					expectError(t, links.Check(t.Context()), "")
				}
				s.link = RoutedLink{}
				tt.change(s)
				for range 2 {
					if err := links.Check(t.Context()); err != nil || s.repair != (HostSide{}) {
						t.Fatalf("while ptp may still be at work: %v, %+v", err, s.repair)
					}
					<-time.After(settleTime / 2)
				}
				expectPodsError(t, links.Check(t.Context()), tt.err)
				if s.repair.Gateway != tt.repairedTo || (tt.repairedTo.IsValid() && s.repair.Link != veth) {
					t.Errorf("the repair is %+v, want the gateway %s", s.repair, tt.repairedTo)
				}
			})
		})
	}
}

func TestHostPorts(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*scene)
		err    string
	}{
		"rules gone":       {func(*scene) {}, "shop/web"},
		"has a rule":       {func(s *scene) { s.record.Active.ContainerID = "mapped" }, ""},
		"a hostIP of IPv6": {func(s *scene) { s.pod.HasHostPorts4 = false }, ""},
		"a rule in one family": {func(s *scene) {
			s.record.Active.ContainerID, s.pod.IPs = "mapped", append(s.pod.IPs, netip.MustParseAddr("fd00::5"))
		}, "shop/web"},
		"host network":       {func(s *scene) { s.pod.HostNetwork = true }, ""},
		"no portmap":         {func(s *scene) { s.network.HasPortmap = false }, ""},
		"another IPAM":       {func(s *scene) { s.network.IPAM = podnetwork.Other }, ""},
		"an outdated status": {func(s *scene) { s.record.Active.PodUID = "u2" }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene()
			tt.change(s)
			read := func(f pool.Family) (HostPortRules, error) {
				return func(id string) bool { return id == "mapped" && f == pool.V4 }, nil
			}
			expectPodsError(t, HostPorts{s.node(), read}.Check(t.Context()), tt.err)
		})
	}
	unreadable := func(pool.Family) (HostPortRules, error) { return nil, os.ErrPermission }
	if err := (HostPorts{newScene().node(), unreadable}).Check(t.Context()); !errors.Is(err, report.ErrNoEvidence) {
		t.Errorf("rules that cannot be read: %v", err)
	}
}

func TestFlannelLeftovers(t *testing.T) {
	flanneld := kube.PodState{HostNetwork: true, Meta: kube.Meta{Labels: map[string]string{"app": "flannel"}}}
	for name, tt := range map[string]struct {
		cidr        string
		isMigrating bool
		other       kube.PodState
		err         string
	}{
		"the same range": {cidr: "10.64.0.0/16", err: `"iptables-legacy -t nat -F FLANNEL-POSTRTG"`},
		"another range":  {cidr: "10.244.0.0/16"},
		"a migration":    {cidr: "10.64.0.0/16", isMigrating: true},
		"Flannel runs":   {cidr: "10.64.0.0/16", other: flanneld},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene()
			c := Flannel{NodeView: s.node(), IsSoleRouter: func() bool { return !tt.isMigrating }}
			c.Pods = func() []kube.PodState { return []kube.PodState{s.pod, tt.other} }
			c.ListRanges = func(f pool.Family, program, _, _ string) []netip.Prefix {
				if f != pool.V4 || program != "iptables-legacy" {
					return nil
				}
				return []netip.Prefix{netip.MustParsePrefix(tt.cidr)}
			}
			expectError(t, c.Check(t.Context()), tt.err)
		})
	}
}

func TestNodeWithoutFlannelIsSeldomSearched(t *testing.T) {
	reads := 0
	c := Flannel{NodeView: newScene().node(), IsSoleRouter: func() bool { return true }}
	c.ListRanges = func(pool.Family, string, string, string) []netip.Prefix { reads++; return nil }
	if err := errors.Join(c.Check(t.Context()), c.Check(t.Context())); err != nil || reads != len(listFlannelNATs()) {
		t.Errorf("%d reads, %v", reads, err)
	}
}
