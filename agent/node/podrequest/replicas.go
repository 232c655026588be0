// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
)

// parseFor is parse for the pod with this name. The addresses that replicaIPs has for it become its static ones.
func (s sources) parseFor(name string, pod kube.Meta) (annotationValues, error) {
	values, err := s.parse()
	listed := values.replicaIPs
	if err != nil || listed.list == nil {
		return values, err
	}
	ordinal, err := strconv.ParseInt(name[strings.LastIndex(name, "-")+1:], 10, 64)
	if err != nil || !isInStatefulSet(name, pod) {
		return values, fmt.Errorf("%s: the pod does not belong to a StatefulSet; use ipAddrs for a single pod or a VM", listed.by)
	}
	addrs, err := annotation.NthOfEachFamily(listed.list, ordinal)
	if err != nil {
		return values, fmt.Errorf("%s: %w", listed.by, err)
	}
	values.addrs = asked[netip.Addr]{list: addrs, by: listed.by}
	return values, nil
}
