// SPDX-License-Identifier: Apache-2.0

package hostcheck

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/internal/podnetwork"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/report"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

var podIP, oldGateway, poolGateway = netip.MustParseAddr("10.64.0.5"), netip.MustParseAddr("10.64.0.1"), netip.MustParseAddr("10.64.0.2")

const veth = 7

// scene is a node with one pod on the default network, and its kernel.
type scene struct {
	pod     kube.PodState
	network podnetwork.Network
	record  Record
	side    HostSide
	veth    int
	refusal error // of SetUp
}

func newScene() *scene {
	owner := block.Owner{PodUID: "u1", Network: "net", ContainerID: "c1"}
	return &scene{
		pod:     kube.PodState{Namespace: "shop", Name: "web", Meta: kube.Meta{UID: "u1"}, IPs: []netip.Addr{podIP}, HasHostPorts: true},
		network: podnetwork.Network{Name: "net", IPAM: podnetwork.Allod, Plugin: "ptp", HasPortmap: true},
		record:  Record{block.Slot{State: block.Allocated, Type: block.Workload, Active: owner}, poolGateway},
		side:    HostSide{veth, oldGateway}, veth: veth,
	}
}

func (s *scene) node() Node {
	return Node{
		Pods:       func() []kube.PodState { return []kube.PodState{s.pod} },
		Network:    func() podnetwork.Network { return s.network },
		FindRecord: func(context.Context, netip.Addr) Record { return s.record },
	}
}

func (s *scene) ReadHostSides([]netip.Addr) (map[netip.Addr]HostSide, error) {
	return map[netip.Addr]HostSide{podIP: s.side}, nil
}

func (s *scene) FindVeths([]netip.Addr) (map[netip.Addr]int, error) {
	return map[netip.Addr]int{podIP: s.veth}, nil
}

func (s *scene) SetUp(_ netip.Addr, side HostSide) error {
	if s.refusal == nil {
		s.side = side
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

func TestPodLinks(t *testing.T) {
	for name, tt := range map[string]struct {
		isAgentNew bool // it has never seen the link complete
		change     func(*scene)
		repairedTo netip.Addr
		err        string
	}{
		"keeps its gateway":  {change: func(*scene) {}, repairedTo: oldGateway},
		"before the agent":   {isAgentNew: true, change: func(*scene) {}, repairedTo: poolGateway},
		"after a boot":       {isAgentNew: true, change: func(s *scene) { s.veth = 0 }},
		"link gone":          {change: func(s *scene) { s.veth = 0 }, err: "shop/web (10.64.0.5: its link is gone)"},
		"link down":          {change: func(s *scene) { s.refusal = errors.New("down") }, err: "shop/web (10.64.0.5: down)"},
		"bridge":             {isAgentNew: true, change: func(s *scene) { s.network.Plugin = "bridge" }},
		"an earlier network": {change: func(s *scene) { s.record.Active.Network = "old" }, err: "route"},
		"a second network": {change: func(s *scene) {
			s.pod.IPs, s.pod.Secondary = nil, []kubefacts.ReportedAddress{{Addr: podIP, Interface: "net1"}}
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
				links := &PodLinks{Node: s.node(), Kernel: s, Log: slog.New(slog.DiscardHandler)}
				if !tt.isAgentNew {
					expectError(t, links.Check(t.Context()), "")
				}
				s.side = HostSide{}
				tt.change(s)
				for range 2 {
					if err := links.Check(t.Context()); err != nil || s.side != (HostSide{}) {
						t.Fatalf("while ptp may still be at work: %v, %+v", err, s.side)
					}
					<-time.After(settleTime / 2)
				}
				expectError(t, links.Check(t.Context()), tt.err)
				if s.side.Gateway != tt.repairedTo {
					t.Errorf("the gateway is %s, want %s", s.side.Gateway, tt.repairedTo)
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
		"rules gone":         {func(*scene) {}, "shop/web"},
		"has a rule":         {func(s *scene) { s.record.Active.ContainerID = "mapped" }, ""},
		"no hostPort":        {func(s *scene) { s.pod.HasHostPorts = false }, ""},
		"host network":       {func(s *scene) { s.pod.HostNetwork = true }, ""},
		"no portmap":         {func(s *scene) { s.network.HasPortmap = false }, ""},
		"another IPAM":       {func(s *scene) { s.network.IPAM = podnetwork.Other }, ""},
		"an outdated status": {func(s *scene) { s.record.Active.PodUID = "u2" }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene()
			tt.change(s)
			read := func(pool.Family) (HostPortRules, error) { return func(id string) bool { return id == "mapped" }, nil }
			expectError(t, HostPorts{s.node(), read}.Check(t.Context()), tt.err)
		})
	}
	unreadable := func(pool.Family) (HostPortRules, error) { return nil, os.ErrPermission }
	if err := (HostPorts{newScene().node(), unreadable}).Check(t.Context()); !errors.Is(err, report.ErrNoEvidence) {
		t.Errorf("rules that cannot be read: %v", err)
	}
}
