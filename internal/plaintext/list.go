// SPDX-License-Identifier: Apache-2.0

package plaintext

import (
	"fmt"
	"strings"
)

// FirstFew lists the first names, and counts the rest.
func FirstFew(names []string) string {
	const most = 5
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}
