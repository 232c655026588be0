// SPDX-License-Identifier: Apache-2.0

package ledger

import (
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/ipam/block"
)

// The ledger that the agent of a released version has left opens whole. test/promises describes the recorded files.
func TestReleasedLedgersOpenWhole(t *testing.T) {
	for _, recorded := range findFiles(t, "../../../test/promises/testdata/*/node/host.lock.ledger") {
		node := t.TempDir()
		must(t, os.CopyFS(node, os.DirFS(filepath.Dir(recorded))))
		l := New(filepath.Join(node, "host.lock"), node, "recorded", slog.New(slog.DiscardHandler))
		must(t, l.Load())

		for _, file := range findFiles(t, recorded+"/boot-recorded/*.json") {
			stored := readFields(t, file)
			found := l.Select(func(e Entry) bool { return e.fileName() == filepath.Base(file) })
			if len(found) != 1 {
				t.Fatalf("%s is not read", file)
			}
			today := fieldsOf(t, found[0])
			for name, want := range stored {
				if diff := cmp.Diff(want, today[name]); diff != "" {
					t.Errorf("%s, field %s (-stored +today):\n%s", file, name, diff)
				}
			}
		}

		var hasEnded bool
		for _, file := range findFiles(t, filepath.Dir(recorded)+"/history/changes-*.jsonl") {
			hasEnded = hasEnded || slices.ContainsFunc(listJournalled(t, file), l.HasEnded)
		}
		if !hasEnded {
			t.Errorf("%s: no attachment of the journal is known to have ended", recorded)
		}

		rebooted := New(filepath.Join(node, "host.lock"), node, "next", slog.New(slog.DiscardHandler))
		must(t, rebooted.Load())
		for _, file := range findFiles(t, filepath.Dir(recorded)+"/leases/*.json") {
			space, _ := readFields(t, file)["addressSpace"].(string)
			if !slices.ContainsFunc(rebooted.ListWithGuestIPs(space), func(e Entry) bool { return e.fileName() == filepath.Base(file) }) {
				t.Errorf("%s is no guest IP after a reboot", file)
			}
		}
	}
}

// findFiles fails the test if nothing matches, because a loop over the result would check nothing.
func findFiles(t *testing.T, pattern string) []string {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	return files
}

func readFields(t *testing.T, file string) (fields map[string]any) {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, err)
	must(t, json.Unmarshal(text, &fields))
	return fields
}

func fieldsOf(t *testing.T, e Entry) (fields map[string]any) {
	t.Helper()
	text, err := json.Marshal(e)
	must(t, err)
	must(t, json.Unmarshal(text, &fields))
	return fields
}

// listJournalled returns the attachments that a file of the journal names.
func listJournalled(t *testing.T, file string) (all []block.Attachment) {
	t.Helper()
	f, err := os.Open(file)
	must(t, err)
	defer f.Close()
	for lines := json.NewDecoder(f); lines.More(); {
		var a block.Attachment
		must(t, lines.Decode(&a))
		all = append(all, a)
	}
	return all
}
