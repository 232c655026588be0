// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/allod/allod/agent/kube/annotation"
)

func readList[T any](s *Service, key string, parse func(name, value string) ([]T, error)) ([]T, error) {
	return parseList("annotation "+key, s.Annotations[key], parse)
}

// parseList parses a list. An empty value, which charts often leave, gives nil.
func parseList[T any](name, value string, parse func(name, value string) ([]T, error)) ([]T, error) {
	value = strings.TrimFunc(value, annotation.IsBlank)
	if value == "" || value == "[]" {
		return nil, nil
	}
	return parse(name, value)
}

// parsePoolNames is annotation.Strings for names and CIDRs of pools, which messages repeat.
func parsePoolNames(name, value string) ([]string, error) {
	names, err := annotation.Strings(name, value)
	if i := slices.IndexFunc(names, func(entry string) bool { return !isValidName(entry) }); i >= 0 {
		return nil, fmt.Errorf("%s: %.40q is not a valid IP pool name", name, names[i])
	}
	return names, err
}

// maxName is the longest name of an object, and the longest name that a block records.
const maxName = 253

func isValidName(text string) bool {
	return len(text) <= maxName && !strings.ContainsFunc(text, func(c rune) bool { return !unicode.IsPrint(c) || c == unicode.ReplacementChar })
}

func parseSharingKey(value string) (string, error) {
	key := strings.TrimFunc(value, annotation.IsBlank)
	if !isValidName(key) {
		return "", fmt.Errorf("annotation %s: want one line of text with at most %d bytes", annotation.SharingKey, maxName)
	}
	return key, nil
}
