// SPDX-License-Identifier: Apache-2.0

package problem

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"testing"
)

func TestAnErrorIsWordedThroughItsWrappers(t *testing.T) {
	const usersText = `pod "allod-agent check"`
	advising := Errorf("%w: run %q", io.EOF, OwnCommand("check"))
	for name, c := range map[string]struct {
		err  error
		want string // with the program as the first argument
	}{
		"alone":        {advising, `EOF: run "%[1]s check"`},
		"wrapped":      {fmt.Errorf("%s: %w (%[1]s)", usersText, advising), usersText + `: EOF: run "%[1]s check" (` + usersText + ")"},
		"joined":       {errors.Join(advising, errors.New(usersText), advising), "EOF: run \"%[1]s check\"\n" + usersText + "\nEOF: run \"%[1]s check\""},
		"with a cause": {MarkPoolIsNew(Wrap(advising, PoolFull)), `EOF: run "%[1]s check"`},
		"nested":       {Errorf("%w, or %s", fmt.Errorf("a: %w", advising), Textf("%s", OwnCommand("status"))), `a: EOF: run "%[1]s check", or %[1]s status`},
	} {
		for _, p := range []Program{Agent, KubectlPlugin} {
			if got, want := p.Word(c.err), fmt.Sprintf(c.want, p); got != want {
				t.Errorf("%s: got %q, want %q", name, got, want)
			}
		}
		if c.err.Error() != Agent.Word(c.err) || !errors.Is(c.err, io.EOF) {
			t.Errorf("%s: %q has another message than for the agent, or has lost its cause", name, c.err)
		}
	}
}

func TestADocumentIsTheSameFromBothPrograms(t *testing.T) {
	doc, err := json.Marshal(Textf("run %s", OwnCommand("check")))
	if err != nil || string(doc) != `"run allod-agent check"` {
		t.Fatalf("got %s, %v", doc, err)
	}
	var read Text
	if err := json.Unmarshal(doc, &read); err != nil || read.For(KubectlPlugin) != "run allod-agent check" {
		t.Errorf("got %q, %v", read.For(KubectlPlugin), err)
	}
}
