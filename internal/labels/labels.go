// SPDX-License-Identifier: Apache-2.0

// Package labels has the rules of Kubernetes for names, labels and label selectors.
// The plugin allod starts for every pod, and k8s.io/apimachinery would cost it a third
// of its start. Tests compare the rules with those of apimachinery.
package labels

import (
	"errors"
	"fmt"
	"strings"
)

const (
	maxSubdomain = 253
	maxPart      = 63 // of a key's name, and of a value
)

// CheckName says why s cannot be the name of an object, or returns nil.
func CheckName(s string) error {
	if len(s) > maxSubdomain {
		return errors.New("more than 253 characters")
	}
	for part := range strings.SplitSeq(s, ".") {
		if strings.Trim(part, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" || !hasAlphanumericEnds(part) {
			return errors.New("want lower case letters, digits, '-' and '.', each part with a letter or digit at both ends")
		}
	}
	return nil
}

// ValidateName is CheckName for a manifest's reader: its error names field and value.
func ValidateName(name string) error {
	if err := CheckName(name); err != nil {
		return fmt.Errorf("metadata.name: %q: %w", name, err)
	}
	return nil
}

// CheckValue says why s cannot be the value of a label, or returns nil.
func CheckValue(s string) error {
	if s == "" {
		return nil
	}
	return checkPart(s)
}

func checkPart(s string) error {
	const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_."
	switch {
	case len(s) > maxPart:
		return errors.New("more than 63 characters")
	case strings.Trim(s, letters) != "" || !hasAlphanumericEnds(s):
		return errors.New("want letters, digits, '-', '_' and '.', with a letter or digit at both ends")
	}
	return nil
}

// checkKey says why s cannot be the key of a label: a name, or a domain, "/" and a name.
func checkKey(s string) error {
	domain, name, found := strings.Cut(s, "/")
	if !found {
		return checkPart(s)
	}
	if err := CheckName(domain); err != nil {
		return err
	}
	return checkPart(name)
}

// hasAlphanumericEnds reports whether s begins and ends with a letter or digit.
func hasAlphanumericEnds(s string) bool {
	return s != "" && !strings.ContainsRune("-_.", rune(s[0])) && !strings.ContainsRune("-_.", rune(s[len(s)-1]))
}
