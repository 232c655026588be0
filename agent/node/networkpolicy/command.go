// SPDX-License-Identifier: Apache-2.0

// Package networkpolicy runs kube-network-policies on a node, and adds what that program lacks: a filter against
// forged source addresses, protection for new pods, repair of lost rules, and a report of its state.
// docs/design/network.md#networkpolicy has the reasons.
package networkpolicy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/agent/kube/auth"
	"github.com/allod/allod/agent/monitoring"
)

// Command returns "allod-agent network-policy".
func Command(version string) *cobra.Command {
	var settings config.NetworkPolicy
	cmd := &cobra.Command{
		Use:   "network-policy",
		Short: "Enforce NetworkPolicies on this node",
		Long: `Enforce NetworkPolicies on this node, until stopped.

It runs the program kube-network-policies from its own directory, and drops packets that
pods send from addresses that are not theirs. By default it is idle until a policy
exists. More: docs/network-policy.md.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			log, callLog, err := monitoring.Begin(cmd, version, &settings)
			if err != nil {
				return err
			}
			return run(cmd.Context(), settings, version, callLog, log)
		},
	}
	settings.AddFlags(cmd)
	return cmd
}

func run(ctx context.Context, settings config.NetworkPolicy, version, callLog string, log *slog.Logger) error {
	agent := "allod-agent/" + version + " (network-policy)"
	cfg, err := auth.InCluster(agent) // a kubeconfig replaces both results
	if settings.Kubeconfig != "" {
		cfg, err = auth.ReadKubeconfig(settings.Kubeconfig, agent)
	}
	if err != nil {
		return err
	}
	registry := prometheus.NewRegistry()
	cfg.Wrap(monitoring.NewProcess(registry, version).CountCalls)
	if callLog != "" {
		if err := apiclient.LogCalls(cfg, callLog); err != nil {
			return err
		}
	}
	s, err := newSupervisor(settings, cfg, log)
	if err != nil {
		return err
	}
	defer s.kernel.Close()
	if err := checkNoOtherEnforcer(ctx); err != nil {
		return err
	}
	web, err := new(net.ListenConfig).Listen(ctx, "tcp", settings.HTTPAddress)
	if err != nil {
		return fmt.Errorf("http-address: %w", err)
	}
	server := monitoring.Server{Metrics: registry, Pprof: settings.Pprof, Log: log, Ready: []monitoring.Check{
		{Name: "enforcer", Run: func(context.Context) error {
			if state := s.currentState(); !state.isReady(settings.Enforce) {
				return errors.New(state.Message)
			}
			return nil
		}},
	}}
	log.Info("serving", "http", web.Addr().String())
	// The agent takes a closed socket for a dead enforcer, so it stays open until the rules are dealt with.
	untilEnd, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	go serveState(untilEnd, s.currentState, log)
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return server.Serve(ctx, web) })
	g.Go(func() error { return s.run(ctx) })
	return g.Wait()
}
