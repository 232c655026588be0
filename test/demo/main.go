// SPDX-License-Identifier: Apache-2.0

// Command demo shows the main task of Allod on this machine. Pods on two nodes get their addresses
// through the reference plugin ptp and allod, reach each other and the outside, and leave nothing
// behind. `make demo` runs it.
//
// Nodes and pods are network namespaces, and the API server is temporary. The exit status is not
// zero after any fault, above all if an address is left at the end. Two variables make the
// demonstration fail: PLANT=1 skips the DEL of one pod, and NO_AGENT=1 leaves out the agent of one
// node.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/allod/allod/test/fixture"
)

func main() {
	os.Exit(mainCode())
}

func mainCode() int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err := run(ctx)
	switch {
	case ctx.Err() != nil:
		fmt.Fprintln(os.Stderr, "\ndemo: interrupted; namespaces and cluster are removed")
		return 130
	case err != nil:
		fmt.Fprintln(os.Stderr, "\ndemo:", err)
		return 1
	}
	return 0
}

func run(ctx context.Context) error {
	programs, remove, err := fixture.FindPrograms(ctx, "demo", "ptp")
	defer remove()
	if err != nil {
		return err
	}
	d := demo{programs: programs, plant: os.Getenv("PLANT") == "1", noAgent: os.Getenv("NO_AGENT") == "1"}
	return d.run(ctx)
}
