// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"encoding/json"
	"fmt"

	"github.com/containernetworking/cni/pkg/utils"

	"github.com/allod/allod/cni/agentapi"
)

// gcKeys are the keys of the list of valid attachments: the CNI specification and its
// library have used different ones. A runtime sends either or both.
func gcKeys() []string { return []string{"cni.dev/valid-attachments", "cni.dev/attachments"} }

// buildGCRequest returns the request of a GC. An attachment is valid if either key lists it, and
// the GC releases all other attachments of the network on this node. So a request without a list, or
// with an entry that names no attachment, is an error (INV-2). null counts as an empty list, because
// libcni writes an empty list that way.
func buildGCRequest(c Conf) (agentapi.GCRequest, error) {
	var top struct { // a map would miss keys in another letter case
		Valid       json.RawMessage `json:"cni.dev/valid-attachments"`
		Attachments json.RawMessage `json:"cni.dev/attachments"`
	}
	if err := json.Unmarshal(c.Raw, &top); err != nil {
		return agentapi.GCRequest{}, &agentapi.Error{Code: agentapi.CodeUndecodable, Msg: "network configuration", Details: describeJSONError(err)}
	}
	r := agentapi.GCRequest{Network: c.Name}
	seen := map[agentapi.Attachment]bool{}
	for i, raw := range []json.RawMessage{top.Valid, top.Attachments} {
		if raw == nil {
			continue
		}
		list, err := parseGCList(c.Name, raw)
		if err != nil {
			return agentapi.GCRequest{}, &agentapi.Error{Code: agentapi.CodeBadConfig, Msg: "network configuration", Details: gcKeys()[i] + err.Error()}
		}
		if r.Valid == nil { // Even an empty list must not be nil, which means that the runtime sent none.
			r.Valid = []agentapi.Attachment{}
		}
		for _, a := range list {
			if !seen[a] {
				seen[a] = true
				r.Valid = append(r.Valid, a)
			}
		}
	}
	if r.Valid == nil {
		return agentapi.GCRequest{}, &agentapi.Error{
			Code:    agentapi.CodeBadConfig,
			Msg:     "network configuration",
			Details: gcKeys()[0] + ": missing; if no attachment is valid, send an empty list",
		}
	}
	return r, nil
}

// parseGCList decodes one list. Its errors are written to follow the key's name.
func parseGCList(network string, raw json.RawMessage) ([]agentapi.Attachment, error) {
	var entries []struct {
		ContainerID string `json:"containerID"`
		IfName      string `json:"ifname"`
	}
	if err := json.Unmarshal(raw, &entries); err != nil {
		return nil, fmt.Errorf(": %s", describeJSONError(err))
	}
	var list []agentapi.Attachment
	for i, e := range entries {
		if err := utils.ValidateContainerID(e.ContainerID); err != nil {
			return nil, fmt.Errorf("[%d].containerID: %w", i, err)
		}
		if err := utils.ValidateInterfaceName(e.IfName); err != nil {
			return nil, fmt.Errorf("[%d].ifname: %w", i, err)
		}
		list = append(list, agentapi.Attachment{Network: network, ContainerID: e.ContainerID, IfName: e.IfName})
	}
	return list, nil
}
