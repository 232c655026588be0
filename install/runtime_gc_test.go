// SPDX-License-Identifier: Apache-2.0

package install

import (
	"os"
	"testing"
)

func TestDisableGC(t *testing.T) {
	for conf, want := range map[string]string{
		" {\n  \"name\": \"n\", \"x\": {}}": " {\n  \"disableGC\": true,\n  \"name\": \"n\", \"x\": {}}",
		`{"name": "n", "disableGC": false}`: `{"name": "n", "disableGC": false}`,
		`{}`:                                `{}`,
		`{"name":`:                          `{"name":`,
		``:                                  ``,
	} {
		if got := string(DisableGC([]byte(conf))); got != want {
			t.Errorf("%q: got %q, want %q", conf, got, want)
		}
	}
}

func TestDisableGCOfMigrations(t *testing.T) {
	const (
		moved   = "10-flannel" + MovedSuffix
		allod   = `{"name":"cbr0","plugins":[{"type":"bridge","ipam":{"type":"allod"}}]}`
		foreign = `{"name":"cbr0","plugins":[{"type":"flannel"}]}`
	)
	h := newHost(t.TempDir())
	want := map[string]string{moved: allod, "20-own.conflist": allod, "10-flannel.conflist": foreign, "30-other" + MovedSuffix: foreign}
	for file, text := range want {
		h.write("net.d/"+file, text)
	}
	run := func(when string, o Options, fails bool) {
		t.Helper()
		if err := DisableGCOfMigrations(t.Context(), o); (err != nil) != fails {
			t.Errorf("%s: got the error %v", when, err)
		}
		for file, text := range want {
			if got, err := os.ReadFile(o.Path(file)); err != nil || string(got) != text {
				t.Errorf("%s: %s has %q (%v), want %q", when, file, got, err, text)
			}
		}
	}
	dry := h.o
	dry.DryRun = true
	run("in a dry run", dry, false)

	unlock, err := h.o.Lock()
	if err != nil {
		t.Fatal(err)
	}
	run("during a task of the migration", h.o, true)
	unlock()

	want[moved] = string(DisableGC([]byte(allod)))
	run("at first", h.o, false)
	h.o.Say = func(format string, args ...any) { t.Errorf("a repeated run: "+format, args...) }
	run("again", h.o, false)
}
