// SPDX-License-Identifier: Apache-2.0

//go:build integration

package policy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/containerd/nri/pkg/adaptation"
	"github.com/containerd/nri/pkg/log"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/lab"
)

// nriRuntime tells a node's enforcer about sandboxes, with the library that containerd and CRI-O use for it.
type nriRuntime struct {
	*adaptation.Adaptation

	mu          sync.Mutex                          // guards the fields below
	sandboxes   map[*lab.Pod]*adaptation.PodSandbox // those that run
	connections int                                 // of plugins, so far
}

// startNRI serves the NRI socket of a node.
func startNRI(n *lab.Node) *nriRuntime {
	GinkgoHelper()
	log.Set(nriLog{})
	// The runtime drops a plugin after two seconds, which an emulated processor can exceed.
	adaptation.SetPluginRegistrationTimeout(fixture.Patience)
	adaptation.SetPluginRequestTimeout(fixture.Patience)

	r := &nriRuntime{sandboxes: map[*lab.Pod]*adaptation.PodSandbox{}}
	updateNothing := func(context.Context, []*adaptation.ContainerUpdate) ([]*adaptation.ContainerUpdate, error) {
		return nil, nil
	}
	empty := GinkgoT().TempDir() // the library would start the plugins in /opt/nri/plugins
	r.Adaptation = must(adaptation.New("lab", "v0.0.0", r.synchronize, updateNothing,
		adaptation.WithSocketPath(n.NRISocket()), adaptation.WithPluginPath(empty), adaptation.WithPluginConfigPath(empty)))
	Expect(r.Start()).To(Succeed())
	DeferCleanup(r.Stop)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.connections = 0 // Start has synchronized its empty list of plugins
	return r
}

// synchronize sends the running sandboxes to a plugin that has connected.
func (r *nriRuntime) synchronize(ctx context.Context, send adaptation.SyncCB) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, err := send(ctx, slices.Collect(maps.Values(r.sandboxes)), nil); err != nil {
		return err
	}
	r.connections++
	return nil
}

func (r *nriRuntime) countConnections() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.connections
}

// announce sends the event that a runtime sends after the ADD, and before it starts a container.
func (r *nriRuntime) announce(ctx context.Context, p *lab.Pod) error {
	cni := p.CNI()
	sandbox := &adaptation.PodSandbox{Id: cni.ContainerID, Namespace: cni.Namespace, Name: cni.Pod, Uid: cni.UID, Linux: &adaptation.LinuxPodSandbox{}}
	for _, a := range p.IPs {
		sandbox.Ips = append(sandbox.Ips, a.String())
	}
	defer r.BlockPluginSync().Unblock()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sandboxes[p] = sandbox
	return r.RunPodSandbox(ctx, &adaptation.RunPodSandboxRequest{Pod: sandbox})
}

// remove sends the event that a runtime sends when it removes a sandbox.
func (r *nriRuntime) remove(ctx context.Context, p *lab.Pod) error {
	defer r.BlockPluginSync().Unblock()
	r.mu.Lock()
	defer r.mu.Unlock()
	sandbox := r.sandboxes[p]
	delete(r.sandboxes, p)
	return r.RemovePodSandbox(ctx, &adaptation.RemovePodSandboxRequest{Pod: sandbox})
}

// nriLog writes the library's log to the output of a failed spec.
type nriLog struct{}

func (nriLog) Debugf(context.Context, string, ...any) {}

func (nriLog) Infof(_ context.Context, format string, args ...any) {
	GinkgoWriter.Println("NRI:", fmt.Sprintf(format, args...))
}

func (l nriLog) Warnf(ctx context.Context, format string, args ...any) { l.Infof(ctx, format, args...) }

func (l nriLog) Errorf(ctx context.Context, format string, args ...any) {
	l.Infof(ctx, format, args...)
}
