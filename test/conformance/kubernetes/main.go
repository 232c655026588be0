// SPDX-License-Identifier: Apache-2.0

// Command kubernetes runs the [sig-network] specs of Kubernetes' e2e suite on two nodes with a real
// kubelet and containerd, on which Allod is installed from a release. `make conformance`
// builds the programs and runs it. See docs/design/testing.md.
//
// The nodes and the suite run in network namespaces without an uplink, and their name server is
// their own loopback address. All processes end with this one, even if it is killed.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/allod/allod/test/fixture"
)

type options struct {
	groups string // names of groups, separated by commas
	run    string // a regular expression for the names of specs
	procs  int
	logDir string
}

func main() {
	var o options
	flag.StringVar(&o.groups, "group", "", "run only these groups, separated by commas")
	flag.StringVar(&o.run, "run", "", "run only the specs that match this regular expression")
	flag.IntVar(&o.procs, "procs", 12, "how many specs run at once")
	flag.StringVar(&o.logDir, "logs", "bin/conformance/kubernetes-logs", "directory for the logs, which replace those of the last run")
	flag.Parse()

	// SIGPIPE is in the list so that `make conformance | head` also removes the cluster.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	err := run(ctx, o)
	stop()
	if err != nil {
		fmt.Fprintf(os.Stderr, "\nFAIL: %v\nThe logs are in %s.\n", err, o.logDir)
		os.Exit(1)
	}
}

// runner has what all clusters of a run share.
type runner struct {
	options
	programs  programs
	workspace *fixture.Workspace
	images    []byte // an OCI archive
}

func run(ctx context.Context, o options) (err error) {
	r := runner{options: o}
	r.programs, err = findPrograms()
	if err != nil {
		return err
	}
	r.logDir, err = resetLogDir(o.logDir)
	if err != nil {
		return err
	}
	r.workspace, err = fixture.OpenWorkspace()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.workspace.Close()) }()

	inventory, err := r.readInventory(ctx)
	if err != nil {
		return err
	}
	all, err := sortSpecs(inventory.Specs, groups, exclusions)
	if err != nil {
		return err
	}
	selected, err := selectSpecs(all, o.groups, o.run)
	if err != nil {
		return err
	}
	r.images, err = buildImages(ctx, r.programs, inventory.Images)
	if err != nil {
		return err
	}
	for _, families := range [][]fixture.Family{ipv4Only, fixture.DualStack} {
		err = errors.Join(err, r.runCluster(ctx, families, selected))
	}
	printReport(os.Stdout, selected)
	return errors.Join(err, judgeResults(selected))
}

// runCluster runs those groups that need a cluster with these families, and removes the cluster.
func (r *runner) runCluster(ctx context.Context, families []fixture.Family, all []*groupRun) (err error) {
	runs := slices.DeleteFunc(slices.Clone(all), func(g *groupRun) bool {
		return len(g.specs) == 0 || !slices.Equal(g.families, families)
	})
	if len(runs) == 0 || ctx.Err() != nil {
		return nil
	}
	c := r.newCluster(families)
	defer func() {
		printProgress("removing the %s cluster", c.name)
		err = errors.Join(context.Cause(ctx), err, c.stop())
	}()
	printProgress("starting the %s cluster", c.name)
	if err := c.start(ctx); err != nil {
		return err
	}
	printProgress("installing Allod and CoreDNS")
	if err := c.installAllod(ctx); err != nil {
		return err
	}
	if err := c.installDNS(ctx); err != nil {
		return err
	}
	for _, g := range runs {
		printProgress("group %s: %d specs", g.name, len(g.specs))
		if err := c.runGroup(ctx, g); err != nil {
			return fmt.Errorf("group %s: %w", g.name, err)
		}
	}
	printProgress("checking that Allod has released every IP of the specs")
	return errors.Join(c.checkNoLeak(ctx), c.checkNoPull())
}

// resetLogDir removes the logs of the last run, and returns the absolute path of the directory.
func resetLogDir(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	for _, cluster := range []string{ipv4Cluster, dualStackCluster} {
		if err := os.RemoveAll(filepath.Join(dir, cluster)); err != nil {
			return "", err
		}
	}
	return dir, os.MkdirAll(dir, 0o755)
}

func printProgress(format string, args ...any) {
	fmt.Println(time.Now().Format(time.TimeOnly), fmt.Sprintf(format, args...))
}
