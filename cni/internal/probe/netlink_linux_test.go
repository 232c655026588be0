// SPDX-License-Identifier: Apache-2.0

package probe

import "testing"

func FuzzDecodeLink(f *testing.F) {
	f.Add(append(make([]byte, 16), 16, 0, 18, 0, 9, 0, 1, 0, 'v', 'e', 't', 'h', 0, 0, 0, 0))
	f.Fuzz(func(_ *testing.T, body []byte) { decodeLink(body) })
}
