// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/allod/allod/test/fixture"
)

// groupTimeout ends a group that hangs.
const groupTimeout = time.Hour

// inventory has the names of all [sig-network] specs, and of the images that they use.
type inventory struct{ Specs, Images []string }

func (r *runner) readInventory(ctx context.Context) (inventory, error) {
	var found inventory
	file := filepath.Join(r.workspace.Dir, "inventory.json")
	cmd := exec.CommandContext(ctx, "unshare", "--net", r.programs.suite, "--provider=skeleton", "--inventory-file="+file)
	cmd.Env = []string{} // Variables of the caller could name another cluster or other images.
	if out, err := cmd.CombinedOutput(); err != nil {
		return found, fmt.Errorf("list the specs: %w\n%s", err, out)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return found, err
	}
	err = json.Unmarshal(text, &found)
	return found, err
}

// runGroup runs the specs of a group, prints each result as it arrives, and records it in g. A
// failed spec is no error here, so that the remaining groups still run.
func (c *cluster) runGroup(ctx context.Context, g *groupRun) error {
	start := time.Now()
	defer func() { g.duration = time.Since(start) }()
	if g.prepare != nil {
		if err := g.prepare(c, ctx); err != nil {
			return err
		}
	}
	resultFile := filepath.Join(c.logDir, g.name+".jsonl")
	args := []string{
		c.programs.locate("ginkgo"), fmt.Sprint("--procs=", min(c.procs, len(g.specs))), fmt.Sprint("--timeout=", groupTimeout),
		"--no-color", "--silence-skips",
	}
	for _, name := range g.specs {
		args = append(args, "--focus="+regexp.QuoteMeta(name)+"$")
	}
	args = append(args, c.programs.suite, "--", "--result-file="+resultFile, "--provider=skeleton",
		"--kubeconfig="+c.adminKubeconfig(), "--kubectl-path="+c.programs.kubectl, "--prepull-images=false",
		fmt.Sprint("--num-nodes=", len(c.nodes))) // Without this flag, specs that need two nodes skip themselves.
	ginkgo, err := fixture.LaunchIn(c.client.Netns, c.newClientCommand(ctx, args...), filepath.Join(c.logDir, g.name+".log"))
	if err != nil {
		return err
	}
	defer ginkgo.Kill()

	for isRunning := true; isRunning; {
		select {
		case <-ginkgo.Done():
			isRunning = false
		case <-time.After(time.Second):
		}
		results, err := readResults(resultFile)
		if err != nil {
			return err
		}
		for _, r := range results[len(g.results):] {
			g.results = append(g.results, r)
			printProgress("%3d/%d %-7s %4.0fs %s", len(g.results), len(g.specs), r.State, r.Duration.Seconds(), strings.TrimPrefix(r.Name, "[sig-network] "))
		}
		if err := c.checkProcesses(); err != nil {
			return err
		}
	}
	if g.countResults().notRun > 0 && ctx.Err() == nil {
		return fmt.Errorf("the suite ended early: %w", ginkgo.Ended())
	}
	return ctx.Err()
}

// readResults returns the results so far. It leaves out a line that is still being written.
func readResults(file string) ([]result, error) {
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var results []result
	for line := range bytes.Lines(text[:bytes.LastIndexByte(text, '\n')+1]) {
		var r result
		if err := json.Unmarshal(line, &r); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		results = append(results, r)
	}
	return results, nil
}
