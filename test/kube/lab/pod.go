// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"strings"

	"github.com/containernetworking/cni/libcni"
	"github.com/containernetworking/cni/pkg/types"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

// Pod is a namespace that ptp and allod have attached to a node, with a Pod object. The pod answers
// probes at its IPs.
type Pod struct {
	fixture.Station
	Node *Node

	sandbox  fixture.Sandbox
	network  *libcni.NetworkConfigList
	stopEcho func()
}

// AddPod starts a pod with an address of each family of the lab, or with static addresses. Like a
// kubelet, AddPod repeats an ADD after "try again later", unless the node is not Open.
func (n *Node) AddPod(ctx context.Context, name string, static ...netip.Addr) (*Pod, error) {
	p, err := n.NewPod(ctx, metav1.ObjectMeta{Name: name}, static...)
	if err != nil {
		return nil, fmt.Errorf("pod %s on %s: %w", name, n.Name, err)
	}
	if err := p.Add(ctx); err != nil {
		return nil, errors.Join(err, p.Delete(ctx))
	}
	return p, nil
}

// Add sends an ADD, and repeats it as AddPod does. Then the pod has its IPs and answers probes.
func (p *Pod) Add(ctx context.Context) error {
	if err := p.attach(ctx); err != nil {
		return fmt.Errorf("pod %s on %s: %w", p.Name, p.Node.Name, err)
	}
	return p.Attached()
}

// AddAfterHolder is Add for a pod whose IP another pod still has. It calls endHolder once the agent waits for that pod.
func (p *Pod) AddAfterHolder(ctx context.Context, endHolder func(context.Context) error) error {
	countWaits := func() int { return fixture.CountWaits(p.Node.Agent.Log(), p.Name) }
	before, added := countWaits(), make(chan error, 1)
	go func() { added <- p.Add(ctx) }()
	err := fixture.Retry(ctx, func(context.Context) error {
		if countWaits() == before && len(added) == 0 {
			return fmt.Errorf("the ADD of %s does not wait yet", p.Name)
		}
		return nil
	})
	if err == nil && len(added) > 0 {
		err = fmt.Errorf("the ADD of %s has ended before the holder of its IP", p.Name)
	}
	return errors.Join(err, endHolder(ctx), <-added)
}

// Attached completes a TryAdd that has succeeded: the pod has its IPs and answers probes.
func (p *Pod) Attached() (err error) {
	if p.IPs, err = ipsOf(p.Netns, cmp.Or(p.sandbox.IfName, "eth0")); err != nil {
		return err
	}
	p.stopEcho, err = p.Node.lab.echo(p.Station)
	return err
}

// NewPod creates a Pod object and its sandbox, which will ask for the static addresses. It sends no ADD.
func (n *Node) NewPod(ctx context.Context, metadata metav1.ObjectMeta, static ...netip.Addr) (*Pod, error) {
	object, err := n.lab.Server.CreatePod(ctx, apiserver.Pod(n.Name, metadata))
	if err != nil {
		return nil, err
	}
	p, err := n.Sandbox(ctx, object)
	if err != nil {
		return nil, err
	}
	var texts []string
	for _, a := range static {
		texts = append(texts, a.String())
	}
	p.sandbox.IP = strings.Join(texts, ",")
	return p, nil
}

// Sandbox makes a new sandbox for a Pod object that exists, in any namespace. It sends no ADD.
func (n *Node) Sandbox(ctx context.Context, object metav1.Object) (p *Pod, err error) {
	name := object.GetName()
	id := fmt.Sprintf("%s-%d", name, n.lab.pods.Add(1))
	p = &Pod{Node: n, stopEcho: func() {}}
	if p.Netns, err = n.lab.work.NewNetns(id); err != nil {
		return nil, err
	}
	p.Name = name
	p.sandbox = fixture.Sandbox{ContainerID: id, Netns: p.Path, Namespace: object.GetNamespace(), Pod: name, UID: string(object.GetUID())}
	if p.network, err = n.podNetwork(); err != nil {
		return nil, err
	}
	return p, p.SkipDAD(ctx)
}

// Network is a network configuration, without the settings that a node adds.
type Network struct {
	Name       string
	Main, IPAM fixture.Object // fields of the main plugin, and of allod
}

// Use gives the sandbox another network than that of the node, and another interface. Call it before Add.
func (p *Pod) Use(network Network, ifName string) (err error) {
	p.sandbox.IfName = ifName
	p.network, err = p.Node.conflist(network)
	return err
}

// MapHostPort adds portmap to the sandbox's network, with a UDP port of the node that leads to the pod's echo.
// Call it before Add.
func (p *Pod) MapHostPort(port uint16) error {
	portmap, err := libcni.NetworkPluginConfFromBytes([]byte(`{"type": "portmap", "capabilities": {"portMappings": true}}`))
	if err != nil {
		return err
	}
	p.network.Plugins = append(p.network.Plugins, portmap)
	p.askForHostPort(port)
	return nil
}

// StartPodWithHostPort starts a pod on the installed network, with its echo at a UDP port of the node.
func (n *Node) StartPodWithHostPort(ctx context.Context, name string, port uint16) (*Pod, error) {
	object := apiserver.Pod(n.Name, metav1.ObjectMeta{Name: name})
	object.Spec.Containers[0].Ports = []corev1.ContainerPort{{HostPort: int32(port), ContainerPort: fixture.EchoPort, Protocol: corev1.ProtocolUDP}}
	object, err := n.lab.Server.CreatePod(ctx, object)
	if err != nil {
		return nil, err
	}
	p, err := n.Sandbox(ctx, object)
	if err != nil {
		return nil, err
	}
	p.askForHostPort(port)
	if err := p.Add(ctx); err != nil {
		return nil, err
	}
	return p, p.PublishIPs(ctx)
}

func (p *Pod) askForHostPort(port uint16) {
	p.sandbox.Caps = fixture.Object{"portMappings": []fixture.Object{{"hostPort": port, "containerPort": fixture.EchoPort, "protocol": "udp"}}}
}

// CNI returns the sandbox as the runtime names it to the plugins.
func (p *Pod) CNI() fixture.Sandbox { return p.sandbox }

// PodNetwork is the network of new sandboxes.
var PodNetwork = Network{Name: "pods", Main: fixture.Object{"type": "ptp"}}

// podNetwork returns the network configuration for a new sandbox.
func (n *Node) podNetwork() (*libcni.NetworkConfigList, error) {
	if n.binDir != "" {
		return n.InstalledNetwork()
	}
	return n.conflist(PodNetwork)
}

// places returns the keys of ipam with which the plugin finds the node's agent, lock and state.
func (n *Node) places() fixture.Object {
	return fixture.Object{"socket": n.path(socketFile), "lockFile": n.path(lockFile), "stateDir": n.path(stateDir)}
}

func (n *Node) conflist(network Network) (*libcni.NetworkConfigList, error) {
	ipam := fixture.Object{
		"type": "allod", "families": n.lab.Families, "readyFile": n.ReadyFile(),
		"datastore": fixture.Object{"type": "kubernetes", "kubeconfig": n.path(directAccount)},
	}
	main := fixture.Object{"mtu": n.MTU, "ipam": ipam}
	maps.Copy(ipam, n.places())
	maps.Copy(ipam, network.IPAM)
	maps.Copy(main, network.Main)
	text, err := json.Marshal(fixture.Object{"cniVersion": "1.1.0", "name": network.Name, "plugins": []fixture.Object{main}})
	if err != nil {
		return nil, err
	}
	return fixture.Network(text)
}

// TryAdd sends one ADD, for a test that expects a refusal.
func (p *Pod) TryAdd(ctx context.Context) error {
	_, err := p.Node.runtime.Add(ctx, p.network, p.sandbox)
	return err
}

func (p *Pod) attach(ctx context.Context) error {
	var final error
	late := fixture.Retry(ctx, func(ctx context.Context) error {
		err := p.TryAdd(ctx)
		if e, ok := errors.AsType[*types.Error](err); ok && e.Code == types.ErrTryAgainLater && p.Node.Open() {
			return err
		}
		final = err
		return nil
	})
	return errors.Join(late, final)
}

// Check sends a CHECK.
func (p *Pod) Check(ctx context.Context) error {
	return p.Node.runtime.Check(ctx, p.network, p.sandbox)
}

// Del sends a DEL, and leaves the namespace and the Pod object. It can be repeated.
func (p *Pod) Del(ctx context.Context) error {
	p.stopEcho()
	return p.Node.runtime.Del(ctx, p.network, p.sandbox)
}

// Delete sends a DEL, and deletes the namespace and the Pod object. On a busy machine the release
// of the addresses can come later.
func (p *Pod) Delete(ctx context.Context) error {
	if err := p.Del(ctx); err != nil {
		return err
	}
	return errors.Join(p.Netns.Delete(), p.Node.lab.Server.DeletePod(ctx, p.sandbox.Namespace, p.Name))
}
