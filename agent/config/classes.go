// SPDX-License-Identifier: Apache-2.0

package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"k8s.io/apimachinery/pkg/util/validation"
)

// DefaultLoadBalancerClass is the only class that the collector serves unless told otherwise. Services
// without a class may belong to a cloud provider (case L11).
const DefaultLoadBalancerClass = "ipam.allod.io/loadbalancer"

// Classes are values of spec.loadBalancerClass. "" stands for Services without a class.
type Classes []string

// String returns a JSON list.
func (c Classes) String() string {
	text, _ := json.Marshal(append([]string{}, c...)) // strings always marshal
	return string(text)
}

// parseClasses parses a list, with or without brackets and quotes. Only the empty class must be quoted.
// Otherwise a stray comma would select the Services of a cloud provider, and quotes that a shell has
// removed would go unnoticed.
func parseClasses(text string) (Classes, error) {
	text = strings.TrimSpace(text)
	out := Classes{}
	if strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") {
		text = text[1 : len(text)-1]
		if strings.TrimSpace(text) == "" {
			return out, nil
		}
	}
	if slices.ContainsFunc(strings.Split(text, ","), func(entry string) bool { return strings.TrimSpace(entry) == "" }) {
		return nil, errors.New(`an entry is empty: write [""] for Services without a class (in a shell: '[""]'), or [] to serve no Service`)
	}
	for entry := range strings.FieldsFuncSeq(text, func(c rune) bool { return c == ',' || c == ';' || unicode.IsSpace(c) }) {
		entry = trimQuotes(entry)
		wrong := validation.IsQualifiedName(entry)
		if entry != "" && len(wrong) > 0 {
			return nil, fmt.Errorf("%q is not a valid loadBalancerClass: %s", entry, wrong[0])
		}
		out = append(out, entry)
	}
	return out, nil
}

// trimQuotes removes one pair of single or double quotes around text.
func trimQuotes(text string) string {
	last := len(text) - 1
	if last < 1 || text[0] != text[last] {
		return text
	}
	if text[0] == '"' || text[0] == '\'' {
		return text[1:last]
	}
	return text
}
