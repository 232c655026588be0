// SPDX-License-Identifier: Apache-2.0

package problem

import (
	"cmp"
	"strings"

	"github.com/allod/allod/internal/plaintext"
)

// Program is Allod's program as the user has typed it: "kubectl allod" or "allod-agent". The zero value advises like Agent.
type Program string

// The two programs.
const (
	Agent         Program = "allod-agent"   // the program of a single host
	KubectlPlugin Program = "kubectl allod" // the program that the operator of a cluster has
)

// ProgramOf returns the program of the operator who reads the errors of a cluster, or of a single host.
func ProgramOf(isCluster bool) Program {
	if isCluster {
		return KubectlPlugin
	}
	return Agent
}

// Command is a command line that an operator can copy. It gets the name of the program only when it is printed. The
// zero value is no command.
type Command struct {
	isOwn bool
	line  string // without the program
}

// OwnCommand returns one of Allod's commands. Each name takes the place of a %s, as one argument.
func OwnCommand(format string, names ...string) Command { return Command{true, fill(format, names)} }

// KubectlCommand is like OwnCommand for a command of kubectl.
func KubectlCommand(format string, names ...string) Command {
	return Command{false, fill(format, names)}
}

func fill(format string, names []string) string {
	parts := strings.Split(format, "%s")
	for i, name := range names {
		parts[i] += plaintext.Argument(name)
	}
	return strings.Join(parts, "")
}

// PatchPool returns the command that sets fields of a pool's spec, which are given as JSON. It names the API group,
// because Calico has a kind IPPool too.
func PatchPool(name, fields string) Command {
	c := KubectlCommand("patch ippools.ipam.allod.io %s --type merge -p ", name)
	c.line += `'{"spec":{` + fields + `}}'`
	return c
}

// WithFlag returns c with one more flag and its value.
func (c Command) WithFlag(flag, value string) Command {
	c.line += " " + flag + " " + plaintext.Argument(value)
	return c
}

// For returns the command line, or "".
func (c Command) For(p Program) string {
	switch {
	case c.line == "":
		return ""
	case c.isOwn:
		return string(cmp.Or(p, Agent)) + " " + c.line
	}
	return "kubectl " + c.line
}

// String returns the command line for the program allod-agent.
func (c Command) String() string { return c.For(Agent) }
