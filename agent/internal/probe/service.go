// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"net/netip"
	"os"
	"strings"
)

// KubernetesService returns the ClusterIP and the port of the Service "kubernetes", or the zero value outside a pod.
// The kubelet sets the variable in each container. Unlike KUBERNETES_SERVICE_HOST, no installation overrides it.
func KubernetesService() netip.AddrPort {
	service, _ := netip.ParseAddrPort(strings.TrimPrefix(os.Getenv("KUBERNETES_PORT"), "tcp://"))
	return service
}

// DescribeConnection returns the predicate for a result of Wire.Connect.
func DescribeConnection(a Answer) string {
	switch a {
	case Echoed:
		return "works"
	case Refused:
		return "is refused"
	case Unreachable:
		return "finds no route"
	}
	return "gets no answer"
}
