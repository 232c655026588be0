// SPDX-License-Identifier: Apache-2.0

// Command allod is the CNI IPAM plugin. It sends each request to the node agent. If no agent
// listens, allod serves the request from the embedded store. On a cluster it executes
// `allod-agent cni` instead, which serves the request from the API server. allod has no state.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/cni/serve"
)

var version string // set by -ldflags "-X main.version=…"

func main() {
	version = plugin.ProgramVersion(version)
	os.Exit(run(context.Background(), os.Args[1:]))
}

// run serves one CNI request, or prints the version. It refuses all other arguments: if a
// configuration named allod as its own agentBinary, allod would otherwise execute itself forever.
func run(ctx context.Context, args []string) int {
	switch {
	case len(args) == 0:
		return plugin.Plugin{Version: version, Backend: chooseBackend}.Main(ctx)
	case len(args) == 1 && args[0] == "--version":
		fmt.Println("allod", version)
		return 0
	default:
		return plugin.Refuse(&agentapi.Error{
			Code:    agentapi.CodeBadConfig,
			Msg:     "allod takes no arguments but --version",
			Details: "if this is the agentBinary of a network configuration, name allod-agent there",
		})
	}
}

// chooseBackend returns the backend for one request. That is the node agent, with direct mode as its fallback,
// unless the configuration names the embedded store.
func chooseBackend(_ context.Context, c plugin.Conf) (agentapi.Backend, error) {
	if c.Datastore.Type == plugin.StoreBolt { // the node agent serves only the store of a cluster
		return backendWithoutAgent(c, errEmbedded)
	}
	return direct.BesideCluster(c, fallback{
		agent:  agentapi.NewClient(c.Socket),
		direct: func(agentGone error) (agentapi.Backend, error) { return backendWithoutAgent(c, agentGone) },
	}), nil
}

var errEmbedded = errors.New("the embedded store needs no node agent")

// backendWithoutAgent returns the backend of the embedded store. For any other store, and if the
// configuration names an agentBinary, it replaces this process by allod-agent, and returns only if that
// fails. If no store was found either, the result is then a backend that fails every verb.
// agentGone is the reason why the node agent does not serve the request.
func backendWithoutAgent(c plugin.Conf, agentGone error) (agentapi.Backend, error) {
	store, storeErr := direct.StoreOf(c)
	if agentapi.HandoverOf(agentGone) != nil && store != plugin.StoreKubernetes {
		return nil, agentGone // the agent serves a cluster, and direct mode has no credential for it
	}
	if storeErr == nil && store == plugin.StoreBolt && c.AgentBinary == "" {
		return direct.Embedded(c), nil
	}
	err := execAgent(c, agentGone)
	if storeErr != nil { // nothing is installed, so no agent will come back soon: STATUS must fail
		return serve.Refusing{Why: err, Release: func(context.Context, agentapi.DelRequest) error { return err }}, nil
	}
	return nil, err
}
