// SPDX-License-Identifier: Apache-2.0

package promises

import (
	"bytes"
	"encoding/json"
	"net/netip"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/test/promises/recorded"
)

// journalLine is a line of a recorded journal. It does not use today's type, whose fields are under test.
type journalLine struct {
	Time, Since time.Time
	Event, Pod  string
	Addr        netip.Addr
	text        json.RawMessage
}

// readJournalLines returns the lines of the files that match a pattern.
func readJournalLines(t *testing.T, pattern string) (lines []journalLine) {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	for _, file := range files {
		for text := range bytes.Lines(read(t, file)) {
			line := journalLine{text: text}
			if err := json.Unmarshal(text, &line); err != nil {
				t.Fatalf("%s: %v", file, err)
			}
			lines = append(lines, line)
		}
	}
	return lines
}

// Today's code finds the journals of a released version, and reads every field of every entry.
func TestStoredJournals(t *testing.T) {
	forEachReleaseWith(t, recorded.Journal, func(t *testing.T, r recorded.Release) {
		t.Run("embedded store", func(t *testing.T) {
			checkJournal(t, journal.OfStore(r.Path(root, "ipam.db")), r.Path(root, "ipam.db.history"))
		})
		t.Run("node", func(t *testing.T) {
			checkJournal(t, journal.OfNode(r.Path(root, "node"), t.TempDir()+"/lock"), r.Path(root, "node/history"))
		})
	})
}

// checkJournal compares what j reads with the files in dir.
func checkJournal(t *testing.T, j journal.Journal, dir string) {
	t.Helper()
	var addrs []netip.Addr
	var changes, refusals []json.RawMessage
	var gaps []journal.Period
	lines := readJournalLines(t, dir+"/*.jsonl")
	for _, line := range lines {
		switch line.Event {
		case "started":
		case "gap":
			gaps = append(gaps, journal.Period{From: line.Since, Until: line.Time})
		case "refused":
			refusals = append(refusals, line.text)
		default:
			addrs, changes = append(addrs, line.Addr), append(changes, line.text)
		}
	}
	if len(changes) == 0 || len(refusals) == 0 {
		t.Fatalf("%s has %d changes and %d refusals, want some of each", dir, len(changes), len(refusals))
	}
	extract, err := j.Read(addrs)
	if err != nil {
		t.Fatal(err)
	}
	// ReadHealth hides a refusal after which an ADD has succeeded, so it gets a copy without the changes.
	onlyRefusals := journal.Journal{Dir: t.TempDir()}
	write(t, onlyRefusals.Dir+"/refusals-000001.jsonl", read(t, dir+"/refusals-000001.jsonl"))
	health, err := onlyRefusals.ReadHealth(time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]any{"begins": lines[0].Time, "changes": changes, "refusals": refusals, "gaps": gaps}
	got := map[string]any{"begins": extract.Begins, "changes": extract.Entries, "refusals": health.Refusals, "gaps": extract.Gaps}
	for _, found := range lacking(t, encodeJSON(t, want), encodeJSON(t, got)) {
		t.Errorf("%s is read differently today: journal%s", dir, found)
	}
}

// Today's who-has names a pod that only the journal of a released version still knows.
func TestStoredHistory(t *testing.T) {
	if err := build(); err != nil {
		t.Fatal(err)
	}
	forEachReleaseWith(t, recorded.Journal, func(t *testing.T, r recorded.Release) {
		const pod = "former-tenant" // testdata/writer gives its address to another pod a day later
		lines := readJournalLines(t, r.Path(root, "ipam.db.history/changes-*"))
		i := slices.IndexFunc(lines, func(l journalLine) bool { return l.Event == "allocated" && l.Pod == pod })
		if i < 0 {
			t.Fatalf("the journal has no allocation for pod %s", pod)
		}
		at := lines[i].Since.Add(time.Minute).Format(time.RFC3339)
		cmd := exec.CommandContext(t.Context(), today.bin+"/allod-agent", "who-has", lines[i].Addr.String(), "--at", at)
		cmd.Env = []string{"ALLOD_DATASTORE_PATH=" + copyStore(t, r)}
		out, err := cmd.CombinedOutput()
		if err != nil || !bytes.Contains(out, []byte(pod)) {
			t.Errorf("%s does not name pod %s: %v\n%s", cmd, pod, err, out)
		}
	})
}
