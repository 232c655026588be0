// SPDX-License-Identifier: Apache-2.0

package enforcement

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
)

// Kind classifies a Problem.
type Kind int

// The kinds, in the order in which a Verdict lists them.
const (
	NotInstalled Kind = iota // no node has Allod's enforcer, or it is turned off
	Broken                   // the enforcer does not work, or takes too long to start
	Missing                  // only other nodes have the enforcer
	Bypassed                 // the enforcer cannot see the packets of the pods
	Caution                  // the enforcer works, and has a warning for the operator
	Starting                 // the enforcer is within its StartPatience
)

// Problem is one cause, with all nodes that it affects.
type Problem struct {
	Kind Kind
	// Reason is that of the nodes' condition for Broken and Caution, and the CNI plugin for Bypassed.
	Reason string
	Nodes  []string // sorted
	// IsGap is true if policies exist, and nothing is known to enforce them on Nodes.
	IsGap bool

	message           string // of the first node
	haveOtherMessages bool
}

// Code returns a name for the cause, on which scripts may rely. The comments are rows of docs/findings.md.
func (p Problem) Code() string {
	switch p.Kind {
	case NotInstalled:
		return "PoliciesNotEnforced" // warning: Allod's policy enforcer is turned off, so NetworkPolicies have no effect.
	case Missing:
		return "EnforcerMissing" // failed: The policy enforcer does not run on some nodes.
	case Bypassed:
		return "EnforcerBypassed" // warning: The packets of the main CNI plugin bypass the policy enforcer.
	case Starting:
		return "EnforcerStarting" // note: The policy enforcer is starting on a node.
	case Broken, Caution:
	}
	return p.Reason
}

// Cause returns whole sentences about the problem. They name only the first few nodes.
func (p Problem) Cause() string {
	nodes := "node " + p.Nodes[0]
	if len(p.Nodes) > 1 {
		nodes = fmt.Sprintf("%d nodes (%s)", len(p.Nodes), plaintext.FirstFew(p.Nodes))
	}
	notEnforced := "NetworkPolicies are not enforced on " + nodes
	message := strings.TrimSuffix(cmp.Or(p.message, p.Reason), ".") + "."
	if p.haveOtherMessages {
		message += " These details are those of " + p.Nodes[0] + "."
	}
	switch p.Kind {
	case NotInstalled:
		return "NetworkPolicies are not enforced, because Allod's policy enforcer is turned off. The traffic that they deny is allowed."
	case Missing:
		return notEnforced + ", because Allod's policy enforcer does not run there."
	case Bypassed:
		return notEnforced + ", because the packets of the CNI plugin " + p.Reason + " bypass Allod's policy enforcer."
	case Starting:
		return "The policy enforcer is starting, or has just been stopped, on " + nodes + "."
	case Caution:
		return "The policy enforcer warns on " + nodes + ": " + message
	case Broken:
	}
	if p.IsGap {
		return notEnforced + ": " + message
	}
	return "The policy enforcer does not work on " + nodes + ": " + message
}

// Advice returns what to do, and the command that the advice introduces.
func (p Problem) Advice() (next string, command problem.Command) {
	const nameOther = "If another program enforces the policies, name it:"
	configure := problem.OwnCommand("configure --network-policy-enforcer NAME")
	switch p.Kind {
	case NotInstalled:
		return "Set the Helm value networkPolicy.enabled=auto; without Helm, apply install.yaml, and remove the setting ALLOD_ENFORCE. " + nameOther, configure
	case Bypassed:
		return "Use the plugin ptp for the pods' main network. " + nameOther, configure
	case Missing:
		return "Check the DaemonSet's node selector, tolerations and Events:", problem.KubectlCommand("describe daemonset -A -l " + enforcerLabel)
	case Broken, Caution, Starting:
	}
	return "To see the enforcer's pods:", problem.KubectlCommand("get pods -A -o wide -l " + enforcerLabel)
}

// enforcerLabel selects the DaemonSet of the enforcer and its pods.
const enforcerLabel = "app.kubernetes.io/component=network-policy"

// NewGauge registers the gauge for [Verdict.CountUnenforced].
func NewGauge(registry prometheus.Registerer) prometheus.Gauge {
	gauge := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "ipam_network_policy_unenforced_nodes",
		Help: "Nodes on which nothing is known to enforce the existing NetworkPolicies.",
	})
	registry.MustRegister(gauge)
	return gauge
}
