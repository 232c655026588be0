// SPDX-License-Identifier: Apache-2.0

// Command playground opens a shell beside a cluster of two nodes, in which the manual's tutorials work from their
// Helm command on. `make playground` builds the programs and runs it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/kubeadm"
	"github.com/allod/allod/test/fixture/testbed"
)

type options struct {
	hasVMs        bool
	hasPodNetwork bool
}

func main() {
	var o options
	flag.BoolVar(&o.hasVMs, "vms", false, "add KubeVirt and a small guest")
	flag.BoolVar(&o.hasPodNetwork, "pod-network", true, "give the cluster another CNI plugin")
	flag.Parse()

	// SIGPIPE is in the list so that `make playground | head` also removes the cluster.
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	err := run(ctx, o)
	stop()
	_ = os.Remove(fixture.WorkspaceRoot) // It stays if a test uses it.
	if err != nil {
		fmt.Fprintln(os.Stderr, "playground:", err)
		os.Exit(1)
	}
	fmt.Println("The playground is removed.")
}

func run(ctx context.Context, o options) (err error) {
	// Ctrl-C ends the start. Later it belongs to the commands in the shell, and must not end this process.
	starting, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGQUIT)
	defer stop()
	began := time.Now()
	progress := func(step string) { fmt.Printf("[%3.0f s] %s\n", time.Since(began).Seconds(), step) }

	bed, err := testbed.Start(starting, testbed.Options{OtherCNI: o.hasPodNetwork, HasMutatingPolicies: o.hasPodNetwork, Log: io.Discard, Progress: progress})
	if err != nil {
		return ignoreIfStopped(starting, err)
	}
	defer func() { err = errors.Join(err, bed.Stop()) }()
	if err := install(starting, bed, o, progress); err != nil {
		return ignoreIfStopped(starting, err)
	}
	progress("ready")
	return openShell(ctx, bed, o)
}

// ignoreIfStopped drops the error of a command that the visitor's signal has ended.
func ignoreIfStopped(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// install adds Multus and KubeVirt. Without a pod network, they come up after the visitor has installed Allod.
func install(ctx context.Context, bed *testbed.Bed, o options, progress func(string)) error {
	progress("installing Multus")
	if err := kubeadm.InstallMultus(ctx, kubeadm.ThinMultus, bed.Nodes[:]...); err != nil {
		return err
	}
	if o.hasPodNetwork {
		if err := kubeadm.AwaitMultus(ctx, bed.Nodes[:]...); err != nil {
			return err
		}
	}
	if !o.hasVMs {
		return nil
	}
	progress("installing KubeVirt")
	if err := bed.InstallKubeVirt(ctx); err != nil || !o.hasPodNetwork {
		return err
	}
	progress("waiting for KubeVirt's pods, which takes one or two minutes")
	return bed.AwaitKubeVirt(ctx)
}
