// SPDX-License-Identifier: Apache-2.0

package machinelist

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// The limits of a file. An export of 50,000 interfaces from RVTools fits, also in UTF-16.
const (
	MaxSize       = 64 << 20
	maxLines      = 500_000
	maxLineLength = 1 << 20
)

// The first bytes of .xlsx and .ods files, and of .xls files.
const zipSignature, xlsSignature = "PK\x03\x04", "\xd0\xcf\x11\xe0"

// decode returns the text of a file, with \n as its line end. It keeps bytes that are no UTF-8, because they harm no address.
func decode(data []byte) (string, error) {
	if bytes.HasPrefix(data, []byte(zipSignature)) || bytes.HasPrefix(data, []byte(xlsSignature)) {
		return "", errors.New("this is a workbook or an archive, not text; open it, and save the sheet as CSV (in RVTools, the sheet vNetwork)")
	}
	data, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil || bytes.IndexByte(data, 0) >= 0 {
		return "", errors.New("this is no text, or it is UTF-16 without a byte order mark; save the list as CSV in UTF-8")
	}
	text := strings.ReplaceAll(strings.ReplaceAll(string(data), "\r\n", "\n"), "\r", "\n")
	number := 0
	for line := range strings.Lines(text) {
		number++
		if number > maxLines {
			return "", fmt.Errorf("the file has more than %d lines; export fewer machines", maxLines)
		}
		if len(line) > maxLineLength {
			return "", fmt.Errorf("line %d is longer than 1 MiB; the list needs one line for each interface", number)
		}
	}
	return text, nil
}
