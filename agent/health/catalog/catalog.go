// SPDX-License-Identifier: Apache-2.0

// Package catalog has the table of causes that the agents and the commands can find: what each applies to, how bad it is, and its
// remedy. docs/findings.md is generated from it.
package catalog

import (
	"slices"
)

// Cause is one row of the table. A rule that knows more can name a worse or a milder state, and a more exact remedy.
type Cause struct {
	Code      string
	AppliesTo Scope
	State     State // OK if it counts only when a pod waits because of it
	Stops     Effect
	Meaning   string
	Remedy    string // with a colon at its end, it introduces the finding's command
}

// MachineCheck is a cause that an agent finds on its machine.
type MachineCheck struct {
	// Condition is in the NodeReport only while it is False, because the commands take any that is not True for a problem.
	Condition string
	Part      string // of status; "" if it reads the details from other fields
	Cause
}

// The codes that the agents report about the links of secondary networks.
const (
	LinksBroken   = "LinksBroken"
	LinkDown      = "LinkDown"
	LinkMissing   = "LinkMissing"
	LinkRecreated = "LinkRecreated"
)

// Scope is what a cause applies to. Scripts may rely on the values.
type Scope string

// The scopes.
const (
	All           Scope = "all"
	PodNetwork    Scope = "podNetwork" // only where that is Allod's
	SecondNetwork Scope = "secondNetwork"
	Services      Scope = "services"
)

// State is the verdict on a part, or the severity of a finding. Scripts may rely on the values.
type State string

// The states.
const (
	Unused  State = "unused" // the cluster does not use this part
	OK      State = "ok"
	Note    State = "note" // only for findings: worth knowing, and the part stays ok
	Warning State = "warning"
	Unknown State = "unknown"
	Failed  State = "failed"
)

// Severity orders the states. A higher number is worse.
func (s State) Severity() int {
	return slices.Index([]State{Unused, OK, Note, Warning, Unknown, Failed}, s)
}

// Effect is a set of things that a cause stops on a node.
type Effect uint8

// The effects.
const (
	// NewPods get no IP.
	NewPods Effect = 1 << iota
	// Traffic does not pass between the node's pods and those of other nodes.
	Traffic
	// ClusterIPs cannot be reached. That includes the API server, unless the agent has its own address.
	ClusterIPs
)

// Find returns the row of a code, or the zero value. Only that of a machine check has a condition and a part.
func Find(code string) MachineCheck {
	if i := slices.IndexFunc(causes, func(c Cause) bool { return c.Code == code }); i >= 0 {
		return MachineCheck{Cause: causes[i]}
	}
	if i := slices.IndexFunc(machineChecks, func(c MachineCheck) bool { return c.Code == code }); i >= 0 {
		return machineChecks[i]
	}
	return MachineCheck{}
}

// ListMachineChecks returns the checks of a machine, causes before their effects.
func ListMachineChecks() []MachineCheck { return slices.Clone(machineChecks) }

// ListConditions returns their conditions.
func ListConditions() (names []string) {
	for _, c := range machineChecks {
		names = append(names, c.Condition)
	}
	return names
}
