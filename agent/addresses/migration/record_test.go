// SPDX-License-Identifier: Apache-2.0

package migration

import (
	"encoding/json"
	"testing"
)

// Only a known direction is a record, because a step compares the direction before it writes.
func FuzzRecord(f *testing.F) {
	f.Add(`{"direction":"forward","before":{"strictAffinity":null},"created":true}`)
	f.Add(`{"direction":"sideways"}`)
	f.Add("")
	f.Fuzz(func(t *testing.T, text string) {
		all, err := recordsOf(map[string]string{recordPrefix + Flannel: text, "other": text})
		if err != nil {
			return
		}
		rec := all[Flannel]
		if _, err := json.Marshal(rec); err != nil || len(all) != 1 || rec.Direction != Forward && rec.Direction != Rollback && rec.Direction != Finish {
			t.Errorf("%+v, %v", all, err)
		}
	})
}
