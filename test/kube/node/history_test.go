// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/allod/allod/cni/journal"
)

// The agent logs each allocation, release and refusal once. It shares its journal with direct mode, and
// "query history" reads that journal with the agent's own settings.
func TestHistory(t *testing.T) {
	c := newCluster(t)
	c.pools(dualPools)
	n := c.node("node-a", nil)
	a := n.startAgent()
	conf := n.conf(nil, nil)
	web, lost, late := n.pod("web"), n.pod("lost"), n.pod("late")
	ofWeb := n.add(conf, web).IPs[0].Address.Addr().String()
	n.add(conf, web)
	n.ok("DEL", conf, web)
	n.ok("DEL", conf, web)
	ofLost := n.add(conf, lost).IPs[0].Address.Addr().String()
	n.ok("GC", n.conf(nil, object{"cni.dev/valid-attachments": []object{}}), lost)
	n.refused("ADD", n.conf(object{"ipv4Pools": []string{"missing"}}, nil), late, 7)
	ofLate := n.add(conf, late).IPs[0].Address.Addr().String()
	if code := a.process().End(syscall.SIGTERM); code != 0 {
		t.Errorf("exit code %d", code)
	}

	want := [][]string{
		{`"IP allocated"`, "addr=" + ofWeb, "pool=v4", "pod=web", "container=" + web.ContainerID, "interface=eth0", "why=ADD"},
		{`"IP released"`, "addr=" + ofWeb, "pool=v4", "pod=web", "why=DEL"},
		{`"IP allocated"`, "addr=" + ofLost},
		{`"IP released"`, "addr=" + ofLost, "pod=lost", "why=GC"},
		{`"IP refused"`, "pod=late", "pool=missing", "err="},
		{`"IP allocated"`, "addr=" + ofLate},
	}
	lines := slices.DeleteFunc(strings.Split(a.logged(), "\n"), func(line string) bool { return !strings.Contains(line, `level=INFO msg="IP `) })
	if len(lines) != len(want) {
		t.Fatalf("%d lines, want %d:\n%s", len(lines), len(want), strings.Join(lines, "\n"))
	}
	for i, words := range want {
		wantWords(t, "the log", lines[i], words...)
	}
	wantWords(t, "the log of direct mode", string(n.call("DEL", conf, late).Stderr), `"IP released"`, "addr="+ofLate, "why=DEL")

	query := exec.CommandContext(t.Context(), filepath.Join(binDir, "allod-agent"), append([]string{"query", "history", ofWeb, ofLate}, a.args...)...)
	text, err := query.Output()
	must(t, err)
	var extract journal.Extract
	must(t, json.Unmarshal(text, &extract))
	var got []string
	for _, e := range extract.Entries {
		got = append(got, e.Pod+" "+string(e.Event))
	}
	if !slices.Equal(got, []string{"web allocated", "web released", "late allocated", "late released"}) || extract.Begins.IsZero() || len(extract.Gaps) > 0 {
		t.Errorf("query history: %s", text)
	}
}
