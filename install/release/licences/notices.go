// SPDX-License-Identifier: Apache-2.0

package licences

import (
	"bytes"
	"fmt"
	"strings"
)

// Notices returns the licences and notices of the modules as one text.
func Notices(modules []Module) []byte {
	text := []byte("Allod's programs contain Go's standard library (" + Standard + ") and the Go modules below.\n")
	rule := strings.Repeat("=", 80)
	for _, m := range modules {
		for _, f := range m.Files {
			text = fmt.Appendf(text, "\n%s\n%s %s: %s\n%s\n\n%s\n", rule, m.Path, m.Version, f.Path, rule, bytes.TrimRight(f.Data, "\n"))
		}
	}
	return text
}
