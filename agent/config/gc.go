// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"fmt"
	"log/slog"
	"strconv"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/validation"
)

// DefaultGCAddress is the HTTP address of the collector. Its port differs from the node agent's,
// because both use the node's network.
const DefaultGCAddress = "127.0.0.1:12465"

// Name and namespace of the collector's Lease, unless its settings name another.
const (
	DefaultLeaseName      = "allod-gc"
	DefaultLeaseNamespace = "kube-system"
)

// MaxReleaseWorkers is the highest value of GC.ReleaseWorkers: the collector checks at most this many
// leaked addresses at the same time.
const MaxReleaseWorkers = 100

// GC has all settings of "allod-agent gc". Call AddFlags before the command line is parsed, and
// Load after.
type GC struct {
	Kubeconfig        string // "": the cluster in which the collector's pod runs
	LeaseName         string
	LeaseNamespace    string
	Identity          string // of this replica; "": the host's name
	APIRate           int    // calls a second
	APIBurst          int
	ReleaseWorkers    int // 1 to MaxReleaseWorkers
	PerNodeMetrics    bool
	WithoutPodNetwork bool
	// The settings for Services of type LoadBalancer.
	LoadBalancerClasses  Classes
	LoadBalancerWithdraw bool
	Process

	sources sources
}

// settings returns all settings, in the order of the documentation.
func (g *GC) settings() []setting {
	return append([]setting{
		{"kubeconfig", "", field[string]{&g.Kubeconfig, parseInputPath}, "kubeconfig for the API server; default: the service account of the collector's pod"},
		{"lease-name", DefaultLeaseName, field[string]{&g.LeaseName, parseObjectName}, "name of the Lease for leader election"},
		{"lease-namespace", DefaultLeaseNamespace, field[string]{&g.LeaseNamespace, parseNamespace}, "namespace of the Lease; the manifests set the namespace of the collector's pod"},
		{"identity", "", field[string]{&g.Identity, parseString}, "name of this replica in the Lease, followed by a unique suffix; default: the hostname"},
		withoutPodNetwork(&g.WithoutPodNetwork),
		{"api-rate", "50", field[int]{&g.APIRate, parsePositive}, "maximum API requests per second, not counting leader election and permission checks; a leaked IP address takes up to two requests, and each node with leaks one more"},
		{"api-burst", "100", field[int]{&g.APIBurst, parsePositive}, "maximum burst of API requests"},
		{
			"release-workers", "20",
			field[int]{&g.ReleaseWorkers, parseReleaseWorkers},
			"how many leaked IP addresses are checked in parallel before their release, 1 to 100; raise it if the API server is slow; api-rate still applies",
		},
		{"per-node-metrics", "false", field[bool]{&g.PerNodeMetrics, parseBool}, "also export ipam_allocations_per_node, ipam_allocations_borrowed_per_node and ipam_blocks_per_node, which older dashboards use"},
		{
			"load-balancer-classes", DefaultLoadBalancerClass,
			field[Classes]{&g.LoadBalancerClasses, parseClasses},
			`assign IP addresses to LoadBalancer Services whose loadBalancerClass is in this list; the entry "" matches Services without a class, and [] matches none`,
		},
		{"load-balancer-withdraw", "false", field[bool]{&g.LoadBalancerWithdraw, parseBool}, "remove the IP addresses from all Services of these classes; use it before you uninstall Allod"},
	}, g.Process.settings(DefaultGCAddress)...)
}

// AddFlags gives cmd the collector's flags.
func (g *GC) AddFlags(cmd *cobra.Command) { addFlags(cmd, g.settings()) }

// Load sets all of g, with the same precedence as NodeAgent.Load.
func (g *GC) Load(cmd *cobra.Command) error {
	var err error
	g.sources, err = loadAll(cmd, g.settings())
	return err
}

// LogValue returns every setting, and for values other than the default the flag, variable or line
// that set them.
func (g *GC) LogValue() slog.Value { return g.sources.logValue(g.settings()) }

func parseObjectName(text string) (string, error) {
	if wrong := validation.IsDNS1123Subdomain(text); len(wrong) > 0 {
		return "", fmt.Errorf("%q is not a valid object name: %s", text, wrong[0])
	}
	return text, nil
}

func parseNamespace(text string) (string, error) {
	if wrong := validation.IsDNS1123Label(text); len(wrong) > 0 {
		return "", fmt.Errorf("%q is not a valid namespace name: %s", text, wrong[0])
	}
	return text, nil
}

func parsePositive(text string) (int, error) {
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil || n == 0 {
		return 0, errors.New(strconv.Quote(text) + " is invalid; use a whole number above 0")
	}
	return int(n), nil
}

func parseReleaseWorkers(text string) (int, error) {
	n, err := parsePositive(text)
	if err != nil || n > MaxReleaseWorkers {
		return 0, fmt.Errorf("%q is invalid; use a number from 1 to %d", text, MaxReleaseWorkers)
	}
	return n, nil
}
