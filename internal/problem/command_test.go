// SPDX-License-Identifier: Apache-2.0

package problem

import (
	"testing"
)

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

func TestCommandOfNoProgramCanBeRun(t *testing.T) {
	if got := OwnCommand("status").For(""); got != "allod-agent status" {
		t.Errorf("got %q", got)
	}
}
