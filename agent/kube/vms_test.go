// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"k8s.io/client-go/rest"
)

func TestOnlyAManagedTapJoinsTheBridgedLinks(t *testing.T) {
	const vmi = `{"spec": {"networks": [{"name": "default", "pod": {}}, {"name": "unplugged", "multus": {}}], "domain": {"devices": {"interfaces": [
		{"name": "default", "binding": {"name": "x"}}, {"name": "unplugged", "state": "absent", "binding": {"name": "x"}}]}}}}`
	for attachment, want := range map[string]int{"managedTap": 1, "": 0} {
		r, err := NewReader(api(t, func(path string) (int, string) {
			if path == "/apis/kubevirt.io/v1/kubevirts" {
				return http.StatusOK, `{"items": [{"spec": {"configuration": {"network": {"binding": {"x": {"domainAttachmentType": "` + attachment + `"}}}}}}]}`
			}
			return http.StatusOK, vmi
		}))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := r.InstanceWithTaps(t.Context(), "shop", "db"); err != nil || len(got.BridgedLinks) != want {
			t.Errorf("%q: %v, %v", attachment, got.BridgedLinks, err)
		}
		if _, run, err := r.ReadGuest(t.Context(), "shop", "db"); err != nil || len(run.GuestLinks) != 1 {
			t.Errorf("%q: a guest may have the address of any plugin's link: %v, %v", attachment, run, err)
		}
	}
}

// The target of a migration must be silenced on its bridged link, whatever is known about its other links.
func TestBridgedLinkSurvivesUnknownBindingPlugins(t *testing.T) {
	const vmi = `{"spec": {"networks": [{"name": "a", "pod": {}}, {"name": "b", "multus": {}}],
		"domain": {"devices": {"interfaces": [{"name": "a", "bridge": {}}, {"name": "b", "binding": {"name": "x"}}]}}}}`
	for _, code := range []int{http.StatusOK, http.StatusForbidden} {
		r, err := NewReader(api(t, func(path string) (int, string) {
			if path == "/apis/kubevirt.io/v1/kubevirts" {
				return code, "{}"
			}
			return http.StatusOK, vmi
		}))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := r.InstanceWithTaps(t.Context(), "shop", "db"); (err == nil) != (code == http.StatusOK) || len(got.BridgedLinks) != 1 {
			t.Errorf("status %d: %v, %v", code, got.BridgedLinks, err)
		}
	}
}

func TestListLaunchersAsksOnlyForThePodsOfTheInstance(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/api/v1/namespaces/shop/pods" || r.URL.Query().Get("labelSelector") != "kubevirt.io/created-by=i1" {
			t.Errorf("asks for %s", r.URL)
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write([]byte(`{"kind":"PodList","apiVersion":"v1","items":[{"metadata":{"uid":"source"}},{"metadata":{"uid":"target"}}]}`))
	}))
	defer server.Close()
	r, err := NewReader(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := r.ListLaunchers(t.Context(), "shop", "i1"); err != nil || len(got) != 2 || !got[0].Is("source") || !got[1].Is("target") {
		t.Errorf("got %+v, %v", got, err)
	}
}
