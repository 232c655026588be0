// SPDX-License-Identifier: Apache-2.0

// Package charset converts the text that Windows writes.
package charset

import (
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ToUTF8 converts UTF-16 to UTF-8, and removes a byte order mark. It returns any other data unchanged.
func ToUTF8(data []byte) ([]byte, error) {
	var withoutMark transform.Transformer = transform.Nop
	// Manifests and tables begin with an ASCII character. In UTF-16 exactly one of its two bytes is zero, which
	// reveals the encoding even without a byte order mark.
	isUTF16 := len(data) > 1 && (data[0] == 0) != (data[1] == 0)
	if isUTF16 {
		order := unicode.LittleEndian
		if data[0] == 0 {
			order = unicode.BigEndian
		}
		withoutMark = unicode.UTF16(order, unicode.IgnoreBOM).NewDecoder()
	}
	text, _, err := transform.Bytes(unicode.BOMOverride(withoutMark), data)
	return text, err
}
