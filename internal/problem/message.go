// SPDX-License-Identifier: Apache-2.0

package problem

import "strings"

// CutAdvice returns the cause and the steps of a message. A sentence in parentheses belongs to the cause.
func CutAdvice(message string) (cause, steps string) {
	depth := 0
	for i, r := range message {
		switch {
		case r == '(':
			depth++
		case r == ')':
			depth--
		case depth == 0 && strings.HasPrefix(message[i:], ". "):
			return message[:i], message[i+len(". "):]
		}
	}
	return message, ""
}
