// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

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
	case errors.Is(err, fs.ErrNotExist) && filepath.Ext(c.ReadyFile) == ".conflist":
		return &agentapi.Error{
			Code:    agentapi.CodeTryAgain,
			Msg:     fmt.Sprintf("the network configuration %s was removed", c.ReadyFile),
			Details: "the runtime will try again with the present network configuration",
		}
	case errors.Is(err, fs.ErrNotExist):
		return &agentapi.Error{
			Code: agentapi.CodeTryAgain,
			Msg:  fmt.Sprintf("the node agent has not set up this node's network since the boot: %s does not exist", c.ReadyFile),
			Details: `if this lasts, run "kubectl allod status" to see whether an agent runs on this node; ` +
				"the agent's --ready-file must be the ipam.readyFile of the network configuration",
		}
	default:
		return &agentapi.Error{
			Code:    agentapi.CodeTryAgain,
			Msg:     fmt.Sprintf("check whether this node's network is set up: %v", err),
			Details: "make the path readable, or correct ipam.readyFile",
		}
	}
}

// releaseUnlessReady checks c.ReadyFile again, after b has served r. If the check fails, it releases
// the addresses and returns the error of the check.
//
// The second check guarantees that a program which removes the file and then reads the store sees
// every address of a successful ADD. TestReadyFileIsCheckedAgainAfterAdd shows the race.
func (c Conf) releaseUnlessReady(ctx context.Context, b agentapi.Backend, r agentapi.AddRequest) error {
	notReady := c.checkReady()
	if notReady == nil {
		return nil
	}
	releaseRefused(ctx, b, r, "")
	return notReady
}
