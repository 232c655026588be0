// SPDX-License-Identifier: Apache-2.0

package plaintext_test

import (
	"os/exec"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/allod/allod/internal/plaintext"
)

func TestLine(t *testing.T) {
	for text, want := range map[string]string{
		"net1 of größe/名前":              "net1 of größe/名前",
		"a\x1b[2Jb\x07\x00\x7f":         "a?[2Jb???",
		"a\r\nb\tc\u0085d\u2028e":       "a??b?c?d?e",
		"a\u009b2J\u202eb\u2066c\u200b": "a?2J?b?c?",
		"a\x9b2J":                       "a\ufffd2J",
	} {
		if got := plaintext.Line(text); got != want {
			t.Errorf("Line(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestLongMessageKeepsCauseAndRemedy(t *testing.T) {
	got := plaintext.Message("cause\n" + strings.Repeat("ä", 100_000) + "\nremedy")
	if n := utf8.RuneCountInString(got); n != 4096 || !strings.HasPrefix(got, "cause; ä") || !strings.HasSuffix(got, "ä; remedy") {
		t.Errorf("%d characters: %.40q", n, got)
	}
}

// A real shell passes each name to the command as one unchanged argument.
func TestArgumentSurvivesTheShell(t *testing.T) {
	for _, name := range []string{"shop/web-0", "", "a b", "a;echo b", "$(echo a)", "`echo a`", `a'b"c\`, "*", "~", "#a", "{a,b}", "a&b|c", "größe"} {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", "printf '[%s]' "+plaintext.Argument(name)).Output()
		if string(out) != "["+name+"]" || err != nil {
			t.Errorf("%q arrives as %s (%v)", name, out, err)
		}
	}
}

func TestArgumentPlaceholder(t *testing.T) {
	for _, name := range []string{"--all", "-A", "a\nb", "a\u202eb", strings.Repeat("a", 400)} {
		if got := plaintext.Argument(name); got != "NAME" {
			t.Errorf("Argument(%.20q) = %.20q", name, got)
		}
	}
}
