// SPDX-License-Identifier: Apache-2.0

package kubestore

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// ReportPool makes one patch of the fields that differ, by compare-and-swap, and no patch if
// none does. The result of activation and the conditions of other writers stay.
func TestReportPool(t *testing.T) {
	condition := func(status string) string {
		return fmt.Sprintf(`{"type":"Exhausted","status":%q,"lastTransitionTime":"2026-01-01T00:00:00Z","reason":"R","message":"m"}`, status)
	}
	others := foreignCondition + "," + allocatable("True", "OK", 3)
	exhausted := func(status metav1.ConditionStatus) v1alpha1.IPPoolStatus {
		return v1alpha1.IPPoolStatus{Capacity: "65536", Conditions: []metav1.Condition{{Type: "Exhausted", Status: status, Reason: "R", Message: "m"}}}
	}
	figures := exhausted(metav1.ConditionTrue)
	figures.Allocated = "7"
	for name, tt := range map[string]struct {
		conditions string
		want       v1alpha1.IPPoolStatus
		patch      string // of the status, without the time
	}{
		"first":            {others, exhausted("True"), `{"conditions":[` + others + `,` + strings.ReplaceAll(condition("True"), "2026-01-01T00:00:00Z", "NOW") + `]}`},
		"the same":         {condition("True") + "," + others, exhausted("True"), ""},
		"a figure":         {condition("True") + "," + others, figures, `{"allocated":"7"}`},
		"another status":   {others + "," + condition("True"), exhausted("False"), `{"conditions":[` + others + `,` + strings.ReplaceAll(condition("False"), "2026-01-01T00:00:00Z", "NOW") + `]}`},
		"nothing is known": {others, v1alpha1.IPPoolStatus{Capacity: "65536"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s, f := serve(t, func(_ int, w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, poolText("4", ours, tt.conditions)) })
			was, err := s.ReportPool(t.Context(), "p", "u", tt.want)
			if err != nil || was.Capacity != "65536" || len(was.Conditions) != strings.Count(tt.conditions, `"type"`) {
				t.Errorf("it was %+v, %v", was, err)
			}
			got, want := f.made(), []string{"GET ippools/p"}
			if tt.patch != "" {
				want = append(want, `PATCH ippools/p/status {"metadata":{"resourceVersion":"4","uid":"u"},"status":`+strings.TrimSuffix(tt.patch, "}")+`,"observedUID":"u"}}`)
			}
			if len(got) == 2 {
				got[1] += " " + withoutTime(t, f.bodies[1])
			}
			if d := cmp.Diff(want, got); d != "" {
				t.Errorf("calls (-want +got):\n%s", d)
			}
		})
	}
}

func TestReportPoolNot(t *testing.T) {
	for name, tt := range map[string]struct {
		uid, conditions string
		want            error
	}{
		"another has its name":           {"other", allocatable("True", "OK", 3), datastore.ErrNotFound},
		"nobody has decided about it":    {"u", "", datastore.ErrConflict},
		"it has changed since":           {"u", allocatable("True", "OK", 2), datastore.ErrConflict},
		"somebody takes a deletion back": {"u", allocatable("False", "Terminating", 3), datastore.ErrConflict},
	} {
		t.Run(name, func(t *testing.T) {
			s, f := serve(t, func(_ int, w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, poolText("4", ours, tt.conditions)) })
			_, err := s.ReportPool(t.Context(), "p", tt.uid, v1alpha1.IPPoolStatus{Capacity: "1"})
			if !errors.Is(err, tt.want) || len(f.made()) != 1 {
				t.Errorf("%v after %q", err, f.made())
			}
		})
	}
}
