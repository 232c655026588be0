// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/allod/allod/cni/agentapi"
)

// checkReady returns an error with CodeTryAgain until c.ReadyFile exists.
//
// A boot removes the node's masquerade rule, and the kernel decides on NAT with the first packet of
// a connection. So a connection that a pod opens before the rule is back never gets an answer.
func (c Conf) checkReady() error {
	if c.ReadyFile == "" {
		return nil
	}
	switch _, err := os.Stat(c.ReadyFile); {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrNotExist):
		return &agentapi.Error{
			Code: agentapi.CodeTryAgain,
			Msg:  fmt.Sprintf("the node agent has not set up this node's network since the boot: %s does not exist", c.ReadyFile),
			Details: "if this lasts, look at the log of allod-agent on this node; " +
				"its --ready-file must be the ipam.readyFile of the network configuration",
		}
	default:
		return &agentapi.Error{
			Code:    agentapi.CodeTryAgain,
			Msg:     fmt.Sprintf("check whether this node's network is set up: %v", err),
			Details: "make the path readable, or correct ipam.readyFile",
		}
	}
}
