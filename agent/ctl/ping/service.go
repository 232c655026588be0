// SPDX-License-Identifier: Apache-2.0

package ping

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/health/probe"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// The results for a Service.
const (
	ServicesUnreachable v1alpha1.PathResult = "ServicesUnreachable" // no Service works on the node
	ServiceUnreachable  v1alpha1.PathResult = "ServiceUnreachable"  // this one does not work
)

var errLoadBalancerIP = errors.New("the LoadBalancer IP of a Service, which only a machine outside the cluster can test")

// findService returns the Service that an argument names as svc/NAME or svc/NAMESPACE/NAME, or by a ClusterIP. It
// returns nil if the argument names something else. The roles may only list Services.
func findService(ctx context.Context, core typedcorev1.ServicesGetter, arg, namespace string) (*corev1.Service, error) {
	kind, name, _ := strings.Cut(arg, "/")
	ip, errIP := cli.ParseIP(arg)
	var options metav1.ListOptions
	switch {
	case errIP == nil:
		namespace = metav1.NamespaceAll
	case name != "" && slices.Contains([]string{"svc", "service", "services"}, strings.ToLower(kind)):
		if before, after, hasNamespace := strings.Cut(name, "/"); hasNamespace {
			namespace, name = before, after
		}
		options.FieldSelector = fields.OneTermEqualSelector(metav1.ObjectNameField, name).String()
	default:
		return nil, nil
	}
	list, err := core.Services(namespace).List(ctx, options)
	if err != nil {
		return nil, fmt.Errorf("cannot list the Services: %w", err)
	}
	for i, s := range list.Items {
		if errIP != nil || slices.Contains(s.Spec.ClusterIPs, ip.String()) {
			return &list.Items[i], nil
		}
		if slices.ContainsFunc(s.Status.LoadBalancer.Ingress, func(in corev1.LoadBalancerIngress) bool { return in.IP == ip.String() }) {
			return nil, fmt.Errorf("%s is %w; test its ClusterIP with svc/%s/%s", ip, errLoadBalancerIP, s.Namespace, s.Name)
		}
	}
	if errIP != nil {
		return nil, fmt.Errorf("there is no Service %s in namespace %s; check the name with kubectl get", name, namespace)
	}
	return nil, nil
}

// endOfService returns the ClusterIPs of a Service, and its first TCP port.
func endOfService(s *corev1.Service) (End, error) {
	e := End{Service: s.Namespace + "/" + s.Name}
	for _, text := range s.Spec.ClusterIPs {
		if ip, err := netip.ParseAddr(text); err == nil {
			e.IPs = append(e.IPs, ip)
		}
	}
	i := slices.IndexFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return p.Protocol == corev1.ProtocolTCP })
	switch {
	case s.Spec.Type == corev1.ServiceTypeExternalName:
		return e, fmt.Errorf("the Service %s is only a name in DNS, so it has no path to test; name a pod or another Service", e.Service)
	case len(e.IPs) == 0:
		return e, fmt.Errorf("the Service %s has no ClusterIP; name one of its pods", e.Service)
	case i < 0:
		return e, fmt.Errorf("the Service %s has no TCP port, and no other protocol answers a probe; name one of its pods", e.Service)
	}
	e.Port = uint16(s.Spec.Ports[i].Port)
	return e, nil
}

// pingService asks the node of f.from to connect to each ClusterIP of f.to.
func (f pathFacts) pingService(ctx context.Context, ask askFunc) (paths []Path) {
	for _, ip := range f.to.IPs {
		from := &side{program: f.program, End: f.from, agent: f.agents[f.from.Node], question: probe.Question{Service: netip.AddrPortFrom(ip, f.to.Port)}}
		from.ask(ctx, ask)
		p := Path{Family: pool.FamilyOf(ip).String(), Result: v1alpha1.PathOK}
		p.judgeAgent(from, from)
		if from.reply != nil {
			p.judgeService(from, f.to.Service)
		}
		paths = append(paths, p)
	}
	return paths
}

// judgeService adds the step for the connection from the node of s to a Service.
func (p *Path) judgeService(s *side, service string) {
	const step = "Service"
	answer, control := s.reply.Service, s.reply.KubernetesService
	connection := fmt.Sprintf("connection from node %s to %s %s", s.Node, s.question.Service, probe.DescribeConnection(answer))
	namespace, name, _ := strings.Cut(service, "/")
	listEndpoints := problem.KubectlCommand("get endpointslices -n %s -l kubernetes.io/service-name=%s", namespace, name)
	// Old rules keep old Services working, so the Service "kubernetes" does not prove that kube-proxy runs.
	checkProxy := fmt.Sprintf("check that kube-proxy, or the program that replaces it, runs on node %s", s.Node)
	switch {
	case answer == probe.Echoed:
		p.addStep(step, OK, "a %s", connection)
		return
	case control != "" && control != probe.Echoed:
		p.setResult(ServicesUnreachable, fmt.Sprintf(`No Service works on node %s: a connection to the Service "kubernetes" %s too.`, s.Node, probe.DescribeConnection(control)),
			"Restart kube-proxy on that node, or the program that replaces it.")
	case answer == probe.Refused:
		p.setResult(ServiceUnreachable, fmt.Sprintf("A %s. Service %s has no ready pod, or its pods do not listen on its targetPort, or kube-proxy has no current rule for it.", connection, service),
			fmt.Sprintf(`Run "%s". It must list endpoints, and the port on which the pods listen. If it does, %s.`, listEndpoints, checkProxy))
	default:
		p.setResult(ServiceUnreachable, fmt.Sprintf("A %s. The node does not reach the pods of Service %s, a NetworkPolicy drops the packets, or kube-proxy has no current rule for it.", connection, service),
			fmt.Sprintf(`Find the IP of one of the pods with "%s", and ping that IP instead of the Service. If that works, %s.`, listEndpoints, checkProxy))
	}
	p.addStep(step, Failed, "a %s", connection)
}
