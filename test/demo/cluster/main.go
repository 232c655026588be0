// SPDX-License-Identifier: Apache-2.0

// Command cluster shows Allod on a cluster. Pods on two nodes get their addresses through the
// reference plugin ptp and allod, reach each other and the outside, and leave nothing behind.
// `make demo-cluster` runs it.
//
// Nodes and pods are network namespaces, and the API server is temporary. The exit status is not
// zero after any fault, above all if an address is left at the end. Two variables make the
// demonstration fail: PLANT=1 skips the DEL of one pod, and NO_AGENT=1 leaves out the agent of one
// node.
package main

import (
	"context"
	"os"

	"github.com/allod/allod/test/demo/internal/stage"
	"github.com/allod/allod/test/fixture"
)

func main() {
	os.Exit(stage.Main("demo-cluster", func(ctx context.Context, programs fixture.Programs) error {
		d := demo{programs: programs, noAgent: os.Getenv("NO_AGENT") == "1"}
		return d.run(ctx)
	}))
}
