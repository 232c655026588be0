// SPDX-License-Identifier: Apache-2.0

package ctl

import (
	"regexp"

	"github.com/spf13/cobra"
)

var deniedByRBAC = regexp.MustCompile(`cannot \w+ resource "([^"]*)"`)

// adviseRole returns the line that follows an error about a missing permission, or "". The error names only the first of the
// permissions that the command needs.
func adviseRole(cmd *cobra.Command, err error) string {
	const more = " (docs/security.md#roles-for-people).\n"
	denied := deniedByRBAC.FindStringSubmatch(err.Error())
	if denied == nil { // The text decides, because an admission policy also answers Forbidden.
		return ""
	}
	if resource := denied[1]; resource == "pods/exec" || resource == "pods/log" {
		return "Ask an administrator to bind the Role allod-troubleshooter to your account" + more
	}
	for cmd.Parent() != nil && cmd.Parent() != cmd.Root() {
		cmd = cmd.Parent()
	}
	switch cmd.Name() {
	case "show", "who-has", "explain":
		return "Ask an administrator to bind the ClusterRole allod-tenant to your account, or allod-viewer if you may read all namespaces" + more
	case "status", "map", "check", "ping", "bugreport":
		return "Ask an administrator to bind the ClusterRole allod-viewer to your account" + more
	case "apply", "delete", "split", "configure", "release":
		return "Ask an administrator to bind the ClusterRole allod-operator to your account" + more
	case "preflight", "migrate", "uninstall-cluster":
		return "This command needs a cluster administrator" + more
	}
	return ""
}
