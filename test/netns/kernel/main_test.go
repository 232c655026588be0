// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kernel

import (
	"testing"

	"github.com/allod/allod/test/fixture/suite"
)

func TestKernel(t *testing.T) { suite.Run(t, "kernel") }

// docker sets the policy that Docker sets.
const docker = "iptables-nft -P FORWARD DROP; ip6tables-nft -P FORWARD DROP\n"
