// SPDX-License-Identifier: Apache-2.0

//go:build linux

package direct

import (
	"testing"

	"github.com/allod/allod/cni/agentapi"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func attachment(id string) agentapi.Attachment {
	return agentapi.Attachment{Network: "net", ContainerID: id, IfName: "eth0"}
}

func del(id string) agentapi.DelRequest { return agentapi.DelRequest{Attachment: attachment(id)} }
