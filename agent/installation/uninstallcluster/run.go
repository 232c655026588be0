// SPDX-License-Identifier: Apache-2.0

// Package uninstallcluster uninstalls Allod from a cluster in which no address is in use. It cleans the nodes,
// and deletes Allod's CRDs with their objects and the policies that protect them. The other objects of the manifests
// are left to the tool that installed them. The package must not decide whether an address is in use.
//
// A run stores no progress. Every step may be repeated, so the next run completes an interrupted one.
package uninstallcluster

import (
	"context"
	"fmt"

	"k8s.io/client-go/dynamic"
	appsclient "k8s.io/client-go/kubernetes/typed/apps/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/agent/kube/trust"
)

// Options are the settings of a run.
type Options struct {
	DryRun bool
	// SkipNodes are nodes that the operator cleans by hand. SkipAllNodes stands for every node.
	SkipNodes    []string
	SkipAllNodes bool

	// Unused returns an error if an address is in use. With release it also releases the leaked
	// addresses. It is called only while the kind IPAMBlock exists.
	Unused func(ctx context.Context, release bool) error
	// Say reports a change. It is never called by two goroutines at once.
	Say func(format string, args ...any)
}

type uninstaller struct {
	Options

	core     coreclient.CoreV1Interface
	apps     appsclient.AppsV1Interface
	api      dynamic.Interface
	accounts trust.Accounts
}

// Run takes Allod out of the cluster of cfg.
func Run(ctx context.Context, cfg *rest.Config, o Options) error {
	cfg = rest.CopyConfig(cfg)
	cfg.WarningHandlerWithContext = rest.NoWarnings{} // Pod Security warns of each pod with the host's files
	clients, err := apiclient.NewSet(cfg)
	if err != nil {
		return err
	}
	r := &uninstaller{Options: o, core: clients.Core, apps: clients.Apps, api: clients.Dynamic, accounts: trust.Accounts{API: clients.Access}}
	in, err := r.checkPreconditions(ctx)
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	// A pod can get an address until its node has learnt that the pools are disabled. So the addresses
	// are checked again before the plugin is removed, and before the records are deleted (INV-2).
	unused := func(ctx context.Context) error { return r.checkUnused(ctx, !r.DryRun) }
	for _, step := range []func(context.Context) error{
		r.disablePools,
		func(ctx context.Context) error { return r.stopAgents(ctx, in) },
		unused,
		r.stopEnforcers, // only now, so that a pod that has started in the meantime keeps its policies
		func(ctx context.Context) error { return r.cleanNodes(ctx, in) },
		unused,
		r.stopCollectors,
		r.deleteLeases,
		r.deleteCRDs,
		r.deleteProtections,
	} {
		if err := step(ctx); err != nil {
			return fmt.Errorf("%w\nthe uninstallation is not complete: run the same command again", err)
		}
	}
	return nil
}

// checkPreconditions finds the obstacles that can be known before the first change.
func (r *uninstaller) checkPreconditions(ctx context.Context) (installation, error) {
	const releaseLeaks = false // nothing may change yet
	if err := r.checkUnused(ctx, releaseLeaks); err != nil {
		return installation{}, err
	}
	in, err := r.findInstallation(ctx)
	if err != nil || r.DryRun || len(in.nodes) == 0 {
		return in, err
	}
	// The pods of all nodes are alike. So one dry run shows that the cluster admits them, and that their
	// image has the command.
	const dryRun = true
	_, err = r.cleanNode(ctx, in, in.nodes[0], dryRun)
	return in, err
}

// checkUnused calls Options.Unused, unless the CRD of the blocks is gone or being deleted.
func (r *uninstaller) checkUnused(ctx context.Context, release bool) error {
	if exist, err := r.hasBlockCRD(ctx); err != nil || !exist {
		return err
	}
	return r.Unused(ctx, release)
}

// applyChange makes one change and reports it. verb and done are two forms of one word, such as "stop"
// and "stopped".
func (r *uninstaller) applyChange(verb, done, what string, do func() error) error {
	if r.DryRun {
		r.Say("would %s %s", verb, what)
		return nil
	}
	if err := do(); err != nil {
		return fmt.Errorf("%s %s: %w", verb, what, err)
	}
	r.Say("%s %s", done, what)
	return nil
}
