// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"context"
	"net/netip"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	netutils "k8s.io/utils/net"

	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/internal/kubewatch"
)

// ExternalIPs finds the Services that have an address in spec.externalIPs or from a load balancer. No selector finds them,
// so it lists all Services, at most every 15 seconds. It is safe for concurrent use.
type ExternalIPs struct {
	API *rest.Config

	mu     sync.Mutex
	readAt time.Time
	users  map[netip.Addr][]string
	err    error
}

// Find returns the Services with addr, as NAMESPACE/NAME.
func (e *ExternalIPs) Find(ctx context.Context, addr netip.Addr) ([]string, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if time.Since(e.readAt) > 15*time.Second {
		e.users, e.err = listExternalIPs(ctx, e.API)
		e.readAt = time.Now()
	}
	return e.users[addr], e.err
}

func listExternalIPs(ctx context.Context, cfg *rest.Config) (map[netip.Addr][]string, error) {
	core, err := apiclient.Core(cfg)
	if err != nil {
		return nil, err
	}
	users := map[netip.Addr][]string{}
	return users, kubewatch.ForEach(ctx, core.Services("").List, metav1.ListOptions{}, func(s *corev1.Service) {
		texts := s.Spec.ExternalIPs
		for _, ingress := range s.Status.LoadBalancer.Ingress {
			texts = append(texts, ingress.IP)
		}
		for _, addr := range ParseServiceIPs(texts...) {
			users[addr] = append(users[addr], s.Namespace+"/"+s.Name)
		}
	})
}

// ParseServiceIPs reads the IPs of a Service as kube-proxy does, which accepts leading zeros. It skips other texts, such as
// the empty IP of an ingress with a host name.
func ParseServiceIPs(texts ...string) (addrs []netip.Addr) {
	for _, text := range texts {
		if addr, ok := netip.AddrFromSlice(netutils.ParseIPSloppy(text)); ok {
			addrs = append(addrs, addr.Unmap())
		}
	}
	return addrs
}
