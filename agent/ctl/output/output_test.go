// SPDX-License-Identifier: Apache-2.0

package output

import (
	"bytes"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode"
)

// A count is shown on a terminal only, and a line that matters stands for itself.
func TestProgress(t *testing.T) {
	for _, terminal := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var out bytes.Buffer
			p := NewProgress(&out)
			if p.isTerminal {
				t.Error("a buffer is taken for a terminal")
			}
			p.isTerminal = terminal
			p.Count("reading: %d", 500)
			p.Count("reading: %d", 1000) // too soon
			<-time.After(countInterval)
			p.Count("reading: %d", 1500)
			p.Say("said")
			p.Clear()
			want := "said\n"
			if terminal {
				want = "\r\x1b[Kreading: 500\r\x1b[Kreading: 1500\r\x1b[Ksaid\n"
			}
			if out.String() != want {
				t.Errorf("terminal %v: %q, want %q", terminal, out.String(), want)
			}
		})
	}
}

func TestSpan(t *testing.T) {
	for d, want := range map[time.Duration]string{
		15 * time.Minute: "15m", time.Hour: "1h", 90 * time.Minute: "1h30m", 10 * time.Second: "10s", 0: "0s", 20*time.Minute + 10*time.Second: "20m10s",
	} {
		if got := Duration(d); got != want {
			t.Errorf("%v: %s, want %s", d, got, want)
		}
	}
}

func TestJSONEscapesNamesAndKeepsThem(t *testing.T) {
	var out strings.Builder
	if err := JSON.Write(&out, hostileName, func(io.Writer) {}); err != nil {
		t.Fatal(err)
	}
	var got string
	if err := json.Unmarshal([]byte(out.String()), &got); err != nil || got != hostileName || hasUnprintable(out.String()) {
		t.Errorf("%q is read as %q (%v)", out.String(), got, err)
	}
}

// hostileName has an escape sequence, a line end, a C1 control, a change of direction and an invisible tag.
const hostileName = "a\x1b[2J\nforged\u009b\u202e\U000e0041"

func hasUnprintable(text string) bool {
	return strings.ContainsFunc(text, func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) })
}

func TestWriteListWritesTheSameAsWrite(t *testing.T) {
	type item struct {
		Name  string   `json:"name"`
		Lines []string `json:"lines"`
	}
	for _, f := range []Format{JSON, YAML} {
		for _, n := range []int{0, 1, 500, 501} {
			items := slices.Repeat([]item{{"<a>\u200b", []string{strings.Repeat("long ", 30), "two\nlines"}}}, n)
			var got, want strings.Builder
			if err := f.Write(&want, map[string][]item{"items": items}, nil); err != nil {
				t.Fatal(err)
			}
			if err := WriteList(&got, f, "items", slices.Values(items)); err != nil || got.String() != want.String() {
				t.Errorf("%s of %d items: %v\n%.500s", f, n, err, got.String())
			}
		}
	}
}
