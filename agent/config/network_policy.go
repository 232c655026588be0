// SPDX-License-Identifier: Apache-2.0

package config

import (
	"fmt"
	"log/slog"

	"github.com/spf13/cobra"
)

// Enforce says when the enforcer is active. Its values are those of the Helm value networkPolicy.enabled.
type Enforce string

// The values of Enforce.
const (
	EnforceAuto   Enforce = "auto" // while the node needs it
	EnforceAlways Enforce = "true"
	EnforceNever  Enforce = "false"
)

func parseEnforce(text string) (Enforce, error) {
	if e := Enforce(text); e == EnforceAuto || e == EnforceAlways || e == EnforceNever {
		return e, nil
	}
	return "", fmt.Errorf("%q is invalid; use auto, true or false", text)
}

// NetworkPolicy has all settings of "allod-agent network-policy". Call AddFlags before the command line is
// parsed, and Load after.
type NetworkPolicy struct {
	NodeName               string
	Namespace              string // of the enforcer's DaemonSet
	DaemonSet              string
	Kubeconfig             string // "": the cluster in which the enforcer's pod runs
	Enforce                Enforce
	FailOpen               bool
	SourceFilter           bool
	AllowedSources         SourceGrants
	EnforcerMetricsAddress string
	Process

	sources sources
}

// settings returns all settings, in the order of the documentation.
func (n *NetworkPolicy) settings() []setting {
	return append([]setting{
		{"node-name", "", field[string]{&n.NodeName, parseNodeName}, "name of this node's Node object; required"},
		{"namespace", "kube-system", field[string]{&n.Namespace, parseNamespace}, "namespace of the enforcer's DaemonSet"},
		{"daemonset", "allod-network-policy", field[string]{&n.DaemonSet, parseObjectName}, "name of that DaemonSet"},
		{"kubeconfig", "", field[string]{&n.Kubeconfig, parseInputPath}, "kubeconfig for the API server; default: the service account of the enforcer's pod"},
		{"enforce", "auto", field[Enforce]{&n.Enforce, parseEnforce}, "true, false, or auto: only while a NetworkPolicy exists, no other enforcer is named, and Allod is the node's pod network"},
		{"fail-open", "true", field[bool]{&n.FailOpen, parseBool}, "allow all connections while the enforcer is down"},
		{"source-filter", "true", field[bool]{&n.SourceFilter, parseBool}, "drop packets that a pod sends from an address that is not its own"},
		{"allowed-sources", "", field[SourceGrants]{&n.AllowedSources, parseSourceGrants}, "list of NAMESPACE=CIDR: the pods of NAMESPACE may also send from CIDR"},
		{"enforcer-metrics-address", "127.0.0.1:12467", field[string]{&n.EnforcerMetricsAddress, parseHostPort}, "host:port on which kube-network-policies serves /metrics"},
	}, n.Process.settings("127.0.0.1:12466")...)
}

// AddFlags gives cmd the enforcer's flags.
func (n *NetworkPolicy) AddFlags(cmd *cobra.Command) { addFlags(cmd, n.settings()) }

// Load sets all of n, with the same precedence as NodeAgent.Load.
func (n *NetworkPolicy) Load(cmd *cobra.Command) (err error) {
	n.sources, err = loadAll(cmd, n.settings())
	return err
}

// LogValue returns every setting, and for values other than the default the flag, variable or line
// that set them.
func (n *NetworkPolicy) LogValue() slog.Value { return n.sources.logValue(n.settings()) }
