// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"context"
	"fmt"
	"net/netip"
	"os/exec"
	"path/filepath"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

// StartProxy starts kube-proxy on the node, with further flags. The rules come a moment later.
func (n *Node) StartProxy(flags ...string) error {
	binary, err := apiserver.Program("KUBE_PROXY", "kube-proxy")
	if err != nil {
		return err
	}
	kubeconfig := n.path("kube-proxy")
	if err := n.Line.Kubeconfig(kubeconfig, n.lab.Server.AdminToken()); err != nil {
		return err
	}
	cmd := exec.Command(binary, append([]string{
		"--kubeconfig=" + kubeconfig, "--hostname-override=" + n.Name, "--oom-score-adj=0",
		// Zero leaves a setting alone. The size of the table belongs to the whole machine.
		"--conntrack-max-per-core=0", "--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0",
	}, flags...)...)
	if n.proxy, err = fixture.LaunchIn(n.Netns, cmd, filepath.Join(n.path(logDir), "kube-proxy.log")); err != nil {
		return err
	}
	n.lab.atClose(n.proxy.Kill)
	return nil
}

// Service leads to the echo of one pod, over UDP and TCP.
type Service struct {
	fixture.IPs        // the ClusterIPs; the port is fixture.EchoPort
	NodePort    uint16 // on every node with kube-proxy
}

// Expose creates a Service of type NodePort for the pod, with its EndpointSlices.
func (p *Pod) Expose(ctx context.Context) (*Service, error) { return p.ExposeAs(ctx, p.Name) }

// ExposeAs is Expose for a Service with another name than the pod.
func (p *Pod) ExposeAs(ctx context.Context, name string) (*Service, error) {
	core := p.Node.lab.Core
	spec := corev1.ServiceSpec{Type: corev1.ServiceTypeNodePort}
	var ports []discoveryv1.EndpointPort
	for _, protocol := range []corev1.Protocol{corev1.ProtocolUDP, corev1.ProtocolTCP} {
		portName := strings.ToLower(string(protocol))
		spec.Ports = append(spec.Ports, corev1.ServicePort{Name: portName, Protocol: protocol, Port: fixture.EchoPort})
		ports = append(ports, discoveryv1.EndpointPort{Name: &portName, Protocol: &protocol, Port: new(int32(fixture.EchoPort))})
	}
	if len(p.IPs) > 1 {
		spec.IPFamilyPolicy = new(corev1.IPFamilyPolicyRequireDualStack)
	}
	for _, a := range p.IPs {
		spec.IPFamilies = append(spec.IPFamilies, corev1.IPFamily(fixture.FamilyOf(a)))
		_, err := core.DiscoveryV1().EndpointSlices(Namespace).Create(ctx, &discoveryv1.EndpointSlice{
			ObjectMeta:  metav1.ObjectMeta{GenerateName: name + "-", Labels: map[string]string{discoveryv1.LabelServiceName: name}},
			AddressType: discoveryv1.AddressType(fixture.FamilyOf(a)),
			Endpoints:   []discoveryv1.Endpoint{{Addresses: []string{a.String()}, NodeName: &p.Node.Name}},
			Ports:       ports,
		}, metav1.CreateOptions{})
		if err != nil {
			return nil, fmt.Errorf("expose %s: %w", name, err)
		}
	}
	object, err := core.CoreV1().Services(Namespace).Create(ctx,
		&corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: spec}, metav1.CreateOptions{})
	if err != nil {
		return nil, fmt.Errorf("expose %s: %w", name, err)
	}
	s := &Service{NodePort: uint16(object.Spec.Ports[0].NodePort)} // equal ports get one NodePort
	for _, text := range object.Spec.ClusterIPs {
		s.IPs = append(s.IPs, netip.MustParseAddr(text))
	}
	return s, nil
}
