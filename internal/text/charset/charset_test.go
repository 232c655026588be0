// SPDX-License-Identifier: Apache-2.0

package charset

import "testing"

func TestToUTF8(t *testing.T) {
	for data, want := range map[string]string{
		"":                      "",
		"aé":                    "aé",
		"\ufeffaé":              "aé",
		"\xff\xfea\x00\xe9\x00": "aé",
		"\xfe\xff\x00a\x00\xe9": "aé",
		"a\x00\xe9\x00":         "aé",
		"\x00a\x00\xe9":         "aé",
		"a\xe9":                 "a\xe9",
	} {
		if got, err := ToUTF8([]byte(data)); string(got) != want || err != nil {
			t.Errorf("%q: got %q, %v", data, got, err)
		}
	}
}
