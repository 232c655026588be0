// SPDX-License-Identifier: Apache-2.0

package labels

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Selector is a list of requirements that all must hold. The empty one selects everything.
type Selector []requirement

type requirement struct {
	key, op string // op is one of those below, or a comparison as it is written
	values  []string
}

const (
	exists  = "exists"
	missing = "!"
	in      = "in"
	notIn   = "notin"
)

// Matches reports whether every requirement holds for these labels.
func (s Selector) Matches(labels map[string]string) bool {
	return !slices.ContainsFunc(s, func(r requirement) bool { return !r.matches(labels) })
}

// Pins reports whether a requirement allows exactly one value for key.
func (s Selector) Pins(key string) bool {
	return slices.ContainsFunc(s, func(r requirement) bool {
		if r.key != key || !slices.Contains([]string{in, "=", "=="}, r.op) {
			return false
		}
		hasSeveralValues := slices.ContainsFunc(r.values, func(v string) bool { return v != r.values[0] })
		return !hasSeveralValues
	})
}

func (r requirement) matches(labels map[string]string) bool {
	value, ok := labels[r.key]
	switch r.op {
	case exists:
		return ok
	case missing:
		return !ok
	case in, "=", "==":
		return ok && slices.Contains(r.values, value)
	case notIn, "!=":
		return !ok || !slices.Contains(r.values, value)
	}
	// The operator is ">" or "<".
	number, err := strconv.ParseInt(value, 10, 64)
	limit, _ := strconv.ParseInt(r.values[0], 10, 64) // checked by validateValues
	if err != nil {
		return false
	}
	if r.op == ">" {
		return number > limit
	}
	return number < limit
}

// Parse reads a selector such as "zone=a, tier in (web, db), !old".
func Parse(text string) (Selector, error) {
	p := parser{tokens: tokenize(text)}
	var s Selector
	for p.peek() != "" {
		r, err := p.readRequirement()
		if err != nil {
			return nil, err
		}
		s = append(s, r)
		next := p.next()
		hasMore := next == "," && p.peek() != ""
		if next != "" && !hasMore {
			return nil, fmt.Errorf("found %q, want a comma and another requirement, or the end", next)
		}
	}
	return s, nil
}

const (
	symbols = "=!(),><"
	blanks  = " \t\r\n"
)

// tokenize cuts text into symbols and words.
func tokenize(text string) []string {
	var out []string
	for text = strings.TrimLeft(text, blanks); text != ""; text = strings.TrimLeft(text, blanks) {
		n := strings.IndexAny(text, symbols+blanks)
		switch {
		case n < 0:
			n = len(text)
		case n == 0 && (strings.HasPrefix(text, "==") || strings.HasPrefix(text, "!=")):
			n = 2
		case n == 0:
			n = 1
		}
		out = append(out, text[:n])
		text = text[n:]
	}
	return out
}

// parser has the tokens that are still to be read. "" is the end.
type parser struct{ tokens []string }

func (p *parser) peek() string {
	if len(p.tokens) == 0 {
		return ""
	}
	return p.tokens[0]
}

func (p *parser) next() string {
	t := p.peek()
	p.tokens = p.tokens[min(1, len(p.tokens)):]
	return t
}

func isWord(token string) bool { return token != "" && !strings.Contains(symbols, token[:1]) }

// readRequirement reads one requirement: "key", "!key", a key with an operator and a value, or a key with
// "in" or "notin" and a list.
func (p *parser) readRequirement() (requirement, error) {
	r := requirement{op: exists}
	if p.peek() == "!" {
		r.op = p.next()
	}
	if r.key = p.next(); !isWord(r.key) {
		return r, fmt.Errorf("found %q, want a key", r.key)
	}
	if err := checkKey(r.key); err != nil {
		return r, fmt.Errorf("key %q: %w", r.key, err)
	}
	if r.op == missing || p.peek() == "" || p.peek() == "," {
		return r, nil
	}
	r.op = p.next()
	var err error
	switch r.op {
	case in, notIn:
		r.values, err = p.readList()
	case "=", "==", "!=", ">", "<":
		r.values = []string{p.readValue()}
	default:
		err = fmt.Errorf("found %q after the key %s, want =, ==, !=, in, notin, > or <", r.op, r.key)
	}
	if err != nil {
		return r, err
	}
	return r, r.validateValues()
}

// validateValues returns why a value of r is not allowed.
func (r requirement) validateValues() error {
	for _, v := range r.values {
		if err := CheckValue(v); err != nil {
			return fmt.Errorf("value %q of %s: %w", v, r.key, err)
		}
		if r.op == ">" || r.op == "<" {
			if _, err := strconv.ParseInt(v, 10, 64); err != nil {
				return fmt.Errorf("value %q of %s: %s needs a whole number of 64 bits", v, r.key, r.op)
			}
		}
	}
	return nil
}

// readValue reads a word, or the empty value where there is none.
func (p *parser) readValue() string {
	if isWord(p.peek()) {
		return p.next()
	}
	return ""
}

// readList reads values in parentheses. Each may be empty.
func (p *parser) readList() ([]string, error) {
	if open := p.next(); open != "(" {
		return nil, fmt.Errorf("found %q, want values in parentheses", open)
	}
	var values []string
	for {
		values = append(values, p.readValue())
		switch end := p.next(); end {
		case ")":
			return values, nil
		case ",":
			continue
		default:
			return nil, fmt.Errorf("found %q among the values, want a comma or a closing parenthesis", end)
		}
	}
}
