// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

// Namespace is the namespace of the pods and Services that the lab creates.
const Namespace = metav1.NamespaceDefault

// serviceRanges is the flag with the addresses of Services, whatever the families of the lab.
const serviceRanges = "--service-cluster-ip-range=10.96.0.0/16,fd00:96::/112"

// Options describe a lab.
type Options struct {
	fixture.Programs
	Families []fixture.Family // of nodes, pods, Services and the outside; none means both
	Remote   string           // URL of a ControlPlanes; "" means that API server and collector run here
	Servers  *apiserver.Pool  // of NewServers; nil means that the lab starts its own API server
}

// NewServers returns a pool of API servers for a package that runs several labs. The caller closes it.
func NewServers(programs fixture.Programs) *apiserver.Pool {
	return &apiserver.Pool{
		Flags:   []string{serviceRanges},
		Prepare: func(ctx context.Context, s *apiserver.Server) error { return installManifests(ctx, s, programs.Root) },
	}
}

// Lab is a cluster. A process can have one lab at a time, because the lab takes its workspace.
type Lab struct {
	Options
	*fixture.Underlay
	Server    *apiserver.Server
	Core      kubernetes.Interface // as the administrator
	Kinds     dynamic.Interface    // the same for Allod's kinds
	Operator  fixture.Agent        // the commands of allod-agent, with the role allod-operator
	Collector *Daemon              // nil with Options.Remote
	Nodes     []*Node

	work    *fixture.Workspace
	mu      sync.Mutex // guards closers
	closers []func()
	pods    atomic.Int64 // the number of pods so far, for unique names
}

// Start returns a cluster with Allod's kinds, accounts and collector, and without nodes or pools.
func Start(ctx context.Context, o Options) (*Lab, error) {
	if len(o.Families) == 0 {
		o.Families = fixture.DualStack
	}
	work, err := fixture.OpenWorkspace()
	if err != nil {
		return nil, err
	}
	l := &Lab{Options: o, work: work}
	if err := l.start(ctx); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

func (l *Lab) start(ctx context.Context) (err error) {
	if l.Underlay, err = l.work.NewUnderlay(ctx, "underlay"); err != nil {
		return err
	}
	l.Outside.IPs = slices.DeleteFunc(l.Outside.IPs, func(a netip.Addr) bool { return !slices.Contains(l.Families, fixture.FamilyOf(a)) })
	if _, err := l.echo(l.Outside); err != nil {
		return err
	}
	if l.Remote != "" {
		return l.requestControlPlane(ctx)
	}
	return l.startControlPlane(ctx)
}

// startServer borrows an API server from Options.Servers, or starts one with further flags.
func (l *Lab) startServer(ctx context.Context, flags []string) (err error) {
	if l.Servers != nil {
		if l.Server, err = l.Servers.Get(ctx); err != nil {
			return err
		}
		l.atClose(func() { l.Servers.Put(l.Server) })
		return nil
	}
	if l.Server, err = apiserver.Start(ctx, l.work.Dir, append(flags, serviceRanges)...); err != nil {
		return err
	}
	l.atClose(l.Server.Stop)
	return installManifests(ctx, l.Server, l.Root)
}

// startControlPlane starts the API server with further flags, and the collector.
func (l *Lab) startControlPlane(ctx context.Context, flags ...string) error {
	if err := l.startServer(ctx, flags); err != nil {
		return err
	}
	if err := l.connect(ctx); err != nil {
		return err
	}
	kubeconfig, err := l.kubeconfig(ctx, "allod-gc")
	if err != nil {
		return err
	}
	l.Collector = l.newDaemon(fixture.Here, l.work.Dir, "gc", "--kubeconfig", kubeconfig)
	return l.Collector.Start()
}

// connect makes the clients of the API server.
func (l *Lab) connect(ctx context.Context) (err error) {
	l.Core = l.Server.Core()
	if l.Kinds, err = dynamic.NewForConfig(l.Server.Config()); err != nil {
		return err
	}
	l.Operator.Binary = filepath.Join(l.Bin, "allod-agent")
	l.Operator.Kubeconfig, err = l.kubeconfig(ctx, "operator")
	return err
}

// installManifests applies Allod's kinds and permissions, and creates the accounts of the pods and of an operator.
func installManifests(ctx context.Context, s *apiserver.Server, root string) error {
	if err := s.ApplyFile(ctx, filepath.Join(root, "manifests", "crds"), filepath.Join(root, "manifests", "rbac")); err != nil {
		return err
	}
	if err := s.EnsureAccount(ctx, Namespace, "default"); err != nil {
		return err
	}
	return s.GrantRole(ctx, metav1.NamespaceSystem, "operator", "allod-operator")
}

// kubeconfig writes a kubeconfig for an account of kube-system, and returns its path.
func (l *Lab) kubeconfig(ctx context.Context, account string) (string, error) {
	path := filepath.Join(l.work.Dir, account+".kubeconfig")
	return path, l.Server.AccountKubeconfig(ctx, path, metav1.NamespaceSystem, account)
}

// NewNetns makes a namespace that ends with the lab. The name must be unique.
func (l *Lab) NewNetns(name string) (*fixture.Netns, error) { return l.work.NewNetns(name) }

// echo makes a station answer probes, until stop or Close.
func (l *Lab) echo(s fixture.Station) (stop func(), err error) {
	if stop, err = s.Echo(s.IPs...); err == nil {
		l.atClose(stop)
	}
	return stop, err
}

func (l *Lab) atClose(fn func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closers = append(l.closers, fn)
}

// Close ends all processes, and removes all namespaces and files.
func (l *Lab) Close() error {
	for _, fn := range slices.Backward(l.closers) {
		fn()
	}
	return l.work.Close()
}

// Describe returns the logs and the state of the network, to explain a failure.
func (l *Lab) Describe(ctx context.Context) string {
	var text strings.Builder
	add := func(out string, err error) {
		if err != nil {
			out = err.Error()
		}
		fmt.Fprintln(&text, out)
	}
	fmt.Fprintln(&text, "== collector")
	add(l.collectorLog(ctx))
	fmt.Fprintln(&text, "== tunnels and underlay")
	add(l.Operator.Must(ctx, "", "show", "tunnels"))
	add(l.Drops(ctx))
	for _, n := range l.Nodes {
		fmt.Fprintf(&text, "== %s\n%s%s\n", n.Name, n.Agent.Log(), &n.pluginLog)
		if n.proxy != nil {
			fmt.Fprintln(&text, n.proxy.LastLines(10))
		}
		if n.Enforcer != nil {
			fmt.Fprintln(&text, n.Enforcer.Log())
		}
		add(n.Run(ctx, `ip -brief address; ip -4 route; ip -6 route; ip neighbour; nft list ruleset 2>&1 | sed -En '/^table .* (allod|kube-network-policies)/,/^}/p'`))
	}
	return text.String()
}
