// SPDX-License-Identifier: Apache-2.0

package promises

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"
)

// lacking compares two JSON texts. It returns the recorded values that are missing or different
// today. Today's objects may have more fields, but lists must have the same length.
func lacking(t *testing.T, released, today []byte) []string {
	t.Helper()
	var was, is any
	if err := json.Unmarshal(released, &was); err != nil {
		t.Fatalf("recorded: %v", err)
	}
	if err := json.Unmarshal(today, &is); err != nil {
		t.Fatalf("today: %v\n%s", err, today)
	}
	return compare("", was, is)
}

func compare(at string, was, is any) (found []string) {
	switch was := was.(type) {
	case map[string]any:
		object, ok := is.(map[string]any)
		if !ok {
			break
		}
		for _, key := range slices.Sorted(maps.Keys(was)) {
			if value, there := object[key]; there {
				found = append(found, compare(at+"."+key, was[key], value)...)
			} else {
				found = append(found, fmt.Sprintf("%s.%s is missing, was %s", at, key, brief(was[key])))
			}
		}
		return found
	case []any:
		list, ok := is.([]any)
		if !ok || len(list) != len(was) {
			break
		}
		for i := range was {
			found = append(found, compare(fmt.Sprintf("%s[%d]", at, i), was[i], list[i])...)
		}
		return found
	default:
		if was == is {
			return nil
		}
	}
	return []string{fmt.Sprintf("%s is %s, was %s", at, brief(is), brief(was))}
}

func brief(v any) string {
	text, _ := json.Marshal(v)
	return fmt.Sprintf("%.300s", text)
}

func TestLacking(t *testing.T) {
	const was = `{"a": [{"b": 1, "c": "x"}], "d": null}`
	for today, want := range map[string]string{
		was: "[]",
		`{"a": [{"b": 1, "c": "x", "new": 2}], "d": null, "new": 3}`: "[]",
		`{"a": [{"b": 1}], "d": null}`:                               `[.a[0].c is missing, was "x"]`,
		`{"a": [{"b": 2, "c": "x"}], "d": null}`:                     `[.a[0].b is 2, was 1]`,
		`{"a": [], "d": null}`:                                       `[.a is [], was [{"b":1,"c":"x"}]]`,
		`[]`:                                                         `[ is [], was {"a":[{"b":1,"c":"x"}],"d":null}]`,
	} {
		if got := fmt.Sprint(lacking(t, []byte(was), []byte(today))); got != want {
			t.Errorf("%s: %s, want %s", today, got, want)
		}
	}
}
