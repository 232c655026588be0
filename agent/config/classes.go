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

// classes parses a list with or without brackets and quotes. An empty entry needs its quotes: a stray
// comma must not take the Services of a cloud provider, and lost quotes must not go unnoticed.
func classes(text string) (Classes, error) {
	text = strings.TrimSpace(text)
	out := Classes{}
	if strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") {
		if text = text[1 : len(text)-1]; strings.TrimSpace(text) == "" {
			return out, nil
		}
	}
	if slices.ContainsFunc(strings.Split(text, ","), func(entry string) bool { return strings.TrimSpace(entry) == "" }) {
		return nil, errors.New(`an entry is empty: write [""] for Services without a class (in a shell: '[""]'), or [] to serve no Service`)
	}
	for entry := range strings.FieldsFuncSeq(text, func(c rune) bool { return c == ',' || c == ';' || unicode.IsSpace(c) }) {
		if n := len(entry); n >= 2 && entry[0] == entry[n-1] && (entry[0] == '"' || entry[0] == '\'') {
			entry = entry[1 : n-1]
		}
		if wrong := validation.IsQualifiedName(entry); entry != "" && len(wrong) > 0 {
			return nil, fmt.Errorf("%q can be no loadBalancerClass: %s", entry, wrong[0])
		}
		out = append(out, entry)
	}
	return out, nil
}
