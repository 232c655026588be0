// SPDX-License-Identifier: Apache-2.0

// Command coredns is CoreDNS with only the plugins that the tests need. It has
// no plugin that forwards a query to another server.
//
// Shared dependencies have the versions of the project's own go.mod, so that the build reuses the
// Kubernetes client that was compiled for allod-agent.
package main

import (
	"github.com/coredns/coredns/coremain"
	_ "github.com/coredns/coredns/plugin/errors"
	_ "github.com/coredns/coredns/plugin/health"
	_ "github.com/coredns/coredns/plugin/hosts"
	_ "github.com/coredns/coredns/plugin/kubernetes"
	_ "github.com/coredns/coredns/plugin/log"
	_ "github.com/coredns/coredns/plugin/ready"
)

func main() { coremain.Run() }
