// SPDX-License-Identifier: Apache-2.0

package store

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

func pageOf(items, next string) string {
	return `{"apiVersion":"` + v1alpha1.APIVersion + `","items":` + items + `,"kind":"IPAMBlockList","metadata":{"continue":"` + next + `","resourceVersion":"7"}}`
}

func TestSplitPage(t *testing.T) {
	items := `[{"a":"}]\"{","b":[{"c":"\\"}]}, {} ,{"d":"\\\"["}]`
	var want []json.RawMessage
	if err := json.Unmarshal([]byte(items), &want); err != nil {
		t.Fatal(err)
	}
	page := pageOf(items, "more")
	got, next, err := splitPage([]byte(page))
	if err != nil || next != "more" || !slices.EqualFunc(got, want, func(x []byte, y json.RawMessage) bool { return string(x) == string(y) }) {
		t.Errorf("got %q, %q, %v", got, next, err)
	}
	bad := []string{pageOf("null", ""), pageOf("[1]", ""), pageOf("[null]", ""), pageOf("[[]]", ""), `{"kind":"Status"}`, "<html>]]]{{{", "[[{}]]", "{[{]}}"}
	for n := range len(page) {
		bad = append(bad, page[:n])
	}
	for _, text := range bad {
		if _, _, err := splitPage([]byte(text)); err == nil {
			t.Errorf("%q counts as a list", text)
		}
	}
}

func TestHasWord(t *testing.T) {
	const object = `{"slots":["1 pod=shop/web-10 uid=u","2 pod=shop/web-2"]}`
	for word, want := range map[string]bool{"pod=shop/web-1": false, "pod=shop/web-10": true, "pod=shop/web-2": true, "pod=shop/db": false, "a handle": true} {
		if got := HasWord([]byte(object), word); got != want {
			t.Errorf("%q: got %t", word, got)
		}
	}
}

func TestSearchBeginsAgainWhenPagesExpire(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch q := r.URL.Query(); {
		case q.Get("continue") != "":
			w.WriteHeader(http.StatusGone)
			_, _ = io.WriteString(w, `{"apiVersion":"v1","kind":"Status","status":"Failure","reason":"Expired","code":410}`)
		case q.Get("limit") == "0":
			_, _ = io.WriteString(w, pageOf(`[{"n":1},{"n":2}]`, ""))
		default:
			_, _ = io.WriteString(w, pageOf(`[{"n":1}]`, "more"))
		}
	}))
	defer server.Close()
	api, err := apiclient.AllodREST(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	err = (&Cluster{api: api}).Search(t.Context(), Selection{Kind: v1alpha1.KindBlock}, func(o []byte) error {
		got = append(got, string(o))
		return nil
	})
	if err != nil || fmt.Sprint(got) != `[{"n":1} {"n":1} {"n":2}]` {
		t.Errorf("got %s, %v", got, err)
	}
}
