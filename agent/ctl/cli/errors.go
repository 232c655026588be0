// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
)

// ErrProblems is returned by status, check, ping and preflight after they have printed problems.
var ErrProblems = errors.New("check found problems")

// NothingChanged says that the command changed nothing, and why. One error follows on the same
// line, several errors on a line each. The indented lines of [WithSteps] belong to their error.
func NothingChanged(err error) error {
	sep := " "
	if text := err.Error(); strings.Count(text, "\n") > strings.Count(text, "\n  ") {
		sep = "\n"
	}
	return fmt.Errorf("nothing was changed:%s%w", sep, err)
}

// WithSteps returns err with what the user can do about it, one step on each further line.
func WithSteps(err error, steps ...problem.Text) error {
	for _, step := range steps {
		err = problem.Errorf("%w\n  %s.", err, step.Map(capitalize))
	}
	return err
}

func capitalize(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	return string(unicode.ToUpper(first)) + text[size:]
}

// PrefixErrors puts name before each of the errors that err joins, so that each line is complete.
func PrefixErrors(name string, err error) error {
	var joined interface{ Unwrap() []error }
	if !errors.As(err, &joined) {
		return fmt.Errorf("%s: %w", name, err)
	}
	var out []error
	for _, e := range joined.Unwrap() {
		out = append(out, PrefixErrors(name, e))
	}
	return errors.Join(out...)
}

// CheckComplete returns an error if s has unreadable objects, which are then missing from the output.
func CheckComplete(s snapshot.Snapshot) error {
	if len(s.Unreadable) == 0 {
		return nil
	}
	errs := []error{errors.New("the output is incomplete, some objects cannot be read (see check)")}
	for _, u := range s.Unreadable {
		errs = append(errs, fmt.Errorf("%s: %w", u.Object, u.Err))
	}
	return errors.Join(errs...)
}
