// SPDX-License-Identifier: Apache-2.0

package plugin

import "github.com/allod/allod/cni/agentapi"

// PreviewAdd returns the request that an ADD would send if conf were its stdin and the runtime passed no
// CNI_ARGS. The caller fills in the container, the interface and the pod. The error is the one with
// which the ADD would refuse the configuration.
func PreviewAdd(conf []byte) (agentapi.AddRequest, error) {
	add := call{verb: "ADD", stdin: conf}
	c, args, err := parseCall(add, strict)
	if err != nil {
		return agentapi.AddRequest{}, err
	}
	return buildAddRequest(add, c, args)
}
