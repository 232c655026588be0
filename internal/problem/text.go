// SPDX-License-Identifier: Apache-2.0

package problem

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Wordable is a value whose text depends on the program that prints it. An error type with advice implements it, and
// its method Error returns the text for [Agent].
type Wordable interface {
	For(Program) string
}

// Text is prose that can advise commands. The zero value is empty.
type Text struct {
	forAgent, forKubectl string
}

// Plain returns a text that is the same for both programs.
func Plain(s string) Text { return Text{s, s} }

// Textf formats like fmt.Sprintf. A [Command], a Text or an error among args is worded when the program is known.
func Textf(format string, args ...any) Text {
	return Text{fmt.Sprintf(format, args...), fmt.Sprintf(format, KubectlPlugin.wordAll(args)...)}
}

// For returns the text as p prints it.
func (t Text) For(p Program) string {
	if p == KubectlPlugin {
		return t.forKubectl
	}
	return t.forAgent
}

// String returns the text for [Agent].
func (t Text) String() string { return t.forAgent }

// IsZero reports whether the text is empty.
func (t Text) IsZero() bool { return t == Text{} }

// Map returns the text after edit.
func (t Text) Map(edit func(string) string) Text { return Text{edit(t.forAgent), edit(t.forKubectl)} }

// MarshalText implements encoding.TextMarshaler. A document is the same from both programs.
func (t Text) MarshalText() ([]byte, error) { return []byte(t.forAgent), nil }

// UnmarshalText implements encoding.TextUnmarshaler. Text that was read stays as it is.
func (t *Text) UnmarshalText(text []byte) error {
	*t = Plain(string(text))
	return nil
}

type advisingError struct {
	error
	forKubectl string
}

func (e advisingError) For(p Program) string { return Text{e.Error(), e.forKubectl}.For(p) }

func (e advisingError) Unwrap() error { return e.error }

// Errorf is like fmt.Errorf, with the arguments of [Textf]. Print the error with [Program.Word].
func Errorf(format string, args ...any) error {
	return advisingError{fmt.Errorf(format, args...), fmt.Errorf(format, KubectlPlugin.wordAll(args)...).Error()}
}

// Word returns the message of err as p prints it.
//
// fmt.Errorf and errors.Join copy the messages of the errors that they wrap. So Word follows the wrapped errors, and
// puts the wording of each in the place of its copy. It never looks for a program's name, which a user's text may contain.
func (p Program) Word(err error) string {
	var wrapped []error
	switch e := err.(type) { //nolint:errorlint // Each link of the chain is worded by itself.
	case Wordable:
		return e.For(p)
	case interface{ Unwrap() error }:
		wrapped = []error{e.Unwrap()}
	case interface{ Unwrap() []error }:
		wrapped = e.Unwrap()
	}
	done, rest := "", err.Error()
	for _, inner := range wrapped {
		if inner == nil {
			continue
		}
		if before, after, isCopied := strings.Cut(rest, inner.Error()); isCopied {
			done, rest = done+before+p.Word(inner), after
		}
	}
	return done + rest
}

func (p Program) wordAll(args []any) []any {
	args = slices.Clone(args)
	for i, arg := range args {
		switch arg := arg.(type) {
		case error:
			args[i] = errors.New(p.Word(arg)) // The verb may be %w.
		case Wordable:
			args[i] = arg.For(p)
		}
	}
	return args
}
