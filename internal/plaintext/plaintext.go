// SPDX-License-Identifier: Apache-2.0

package plaintext

import (
	"fmt"
	"log/slog"
	"strings"
	"unicode"
	"unicode/utf8"
)

// These functions make text safe to show to an operator. The author of a pod chooses the names of
// interfaces, networks, owners and more, and Allod repeats them in errors, Events, logs, tables and
// the commands that it advises. There such a name must not steer a terminal, begin a line of its
// own, flood the output, or become a part of a command.
//
// Call these functions where text is made for people, and never on a name that is stored or compared.

// maxLine is the limit of a line in characters. Allod's own messages are shorter.
const maxLine = 4096

// Line returns s as one line of limited length. Each character that is not printable becomes a question
// mark: control characters, line ends, and invisible marks such as those that reverse the direction of text.
func Line(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return '?'
	}, Shorten(s, maxLine))
}

// Message is [Line] for the text of an error. The lines of joined errors are separated by semicolons.
func Message(s string) string { return Line(strings.ReplaceAll(s, "\n", "; ")) }

// Lines applies [Line] to each line of s, behind the tabs that indent it. A name in s can still begin a
// line, so Lines is for text whose names have no line ends.
func Lines(s string) string {
	lines := strings.Split(s, "\n")
	for i, line := range lines {
		text := strings.TrimLeft(line, "\t")
		lines[i] = line[:len(line)-len(text)] + Line(text)
	}
	return strings.Join(lines, "\n")
}

// Shorten limits s to a positive number of characters. It cuts out the middle, because a message
// begins with the cause and ends with the remedy.
func Shorten(s string, limit int) string {
	if utf8.RuneCountInString(s) <= limit {
		return s
	}
	runes := []rune(s)
	head := limit / 2
	tail := limit - head - 1
	return string(runes[:head]) + "…" + string(runes[len(runes)-tail:])
}

// Quote returns s as one word of a shell command.
func Quote(s string) string {
	needsQuotes := func(r rune) bool {
		isAlphanumeric := r < utf8.RuneSelf && (unicode.IsLetter(r) || unicode.IsDigit(r))
		return !isAlphanumeric && !strings.ContainsRune("_/.,:@%+=-", r)
	}
	if s != "" && !strings.ContainsFunc(s, needsQuotes) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// maxArgument has room for the longest namespace and name of Kubernetes.
const maxArgument = 63 + len("/") + 253

// Argument returns a name as one argument of an advised command. It returns the placeholder NAME if
// quotes would not help: for a name that the command would take for a flag, and for a name that [Line]
// might change or cut.
func Argument(name string) string {
	word := Quote(name)
	if strings.HasPrefix(name, "-") || len(word) > maxArgument || Line(word) != word {
		return "NAME"
	}
	return word
}

// ReplaceAttr is for [slog.HandlerOptions]. It applies [Message] to each value that needs it. The
// handlers of slog limit no length, and the JSON handler escapes only some control characters.
func ReplaceAttr(_ []string, a slog.Attr) slog.Attr {
	if kind := a.Value.Kind(); kind != slog.KindString && kind != slog.KindAny {
		return a
	}
	text := fmt.Sprint(a.Value.Any())
	if Line(text) != text {
		a.Value = slog.StringValue(Message(text))
	}
	return a
}
