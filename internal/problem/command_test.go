// SPDX-License-Identifier: Apache-2.0

package problem

import (
	"cmp"
	"testing"
)

func TestQuote(t *testing.T) {
	for text, want := range map[string]string{
		`run "allod-agent check", then 'allod-agent who-has 10.0.0.1'`: `run "kubectl allod check", then 'kubectl allod who-has 10.0.0.1'`,
		"allod-agent check\n  allod-agent check -o json":               "kubectl allod check\n  kubectl allod check -o json",
		"see (allod-agent\n      check)":                               "see (kubectl allod\n      check)",
		// The plugin does not have these commands.
		`run "allod-agent install" again`:          "",
		`run "allod-agent release --stopped"`:      "",
		"allod-agent check --datastore-path a.db":  "",
		"allod-agent checks the node's containers": "",
		// These are names of objects and files.
		"restart daemonset/allod-agent check":  "",
		"allod-agent-x7k2p check":              "",
		"allod-agent   check   in a table row": "",
		"exec POD -- /allod-agent check":       "",
	} {
		if got := Program("kubectl allod").Quote(text); got != cmp.Or(want, text) {
			t.Errorf("%q became %q, want %q", text, got, cmp.Or(want, text))
		}
	}
}

func TestCommandLines(t *testing.T) {
	for want, c := range map[string]Command{
		"":                                {},
		"kubectl allod explain pod 'a;b'": OwnCommand("explain pod %s", "a;b"),
		"kubectl -n NAME logs %s":         KubectlCommand("-n %s logs %s", "--all", "%s"),
		`kubectl patch ippools.ipam.allod.io v4 --type merge -p '{"spec":{"natOutgoing":true}}'`: PatchPool("v4", `"natOutgoing":true`),
	} {
		if got := c.For("kubectl allod"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
