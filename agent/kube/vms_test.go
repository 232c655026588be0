// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"path"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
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

// Only a VM of which nothing is left counts as deleted (INV-2).
func TestReadVMOf(t *testing.T) {
	const exists, deleting, forbidden = `{"uid": "u"}`, `{"uid": "u", "deletionTimestamp": "2027-01-01T00:00:00Z"}`, "forbidden"
	kinds := map[string]string{
		"virtualmachines": `"meta.k8s.io/v1", "kind": "PartialObjectMetadata"`, "virtualmachineinstances": `"kubevirt.io/v1", "kind": "VirtualMachineInstance"`,
		"ipamclaims": `"k8s.cni.cncf.io/v1alpha1", "kind": "IPAMClaim", "spec": {"network": "lan"}`, "namespaces": `"meta.k8s.io/v1", "kind": "PartialObjectMetadata"`,
	}
	record := block.Slot{State: block.Allocated, Type: block.VM, Handle: "h"}
	record.Active = block.Owner{Namespace: "shop", Network: "lan", VM: "db", VMUID: "u", Keeper: block.ClaimKind + "/db"}
	for _, tt := range []struct {
		vm, instance, claim string
		want                owner.Presence
	}{
		{"", "", "", owner.Absent},
		{exists, "", "", owner.Present},
		{"", exists, "", owner.Present},
		{"", "", exists, owner.Waiting},
		{deleting, exists, exists, owner.Terminating},
		{forbidden, "", "", owner.Unknown},
		{"", forbidden, "", owner.Unknown},
		{"", "", forbidden, owner.Unknown},
	} {
		metadata := map[string]string{"virtualmachines": tt.vm, "virtualmachineinstances": tt.instance, "ipamclaims": tt.claim, "namespaces": exists}
		r, err := NewReader(api(t, func(at string) (int, string) {
			switch resource := path.Base(path.Dir(at)); metadata[resource] {
			case "":
				return http.StatusNotFound, `{"kind":"Status","apiVersion":"v1","status":"Failure","code":404,"reason":"NotFound","details":{"name":"db","kind":"` + resource + `"}}`
			case forbidden:
				return http.StatusForbidden, status(http.StatusForbidden, metav1.StatusReasonForbidden)
			default:
				return http.StatusOK, `{"apiVersion": ` + kinds[resource] + `, "metadata": ` + metadata[resource] + `}`
			}
		}))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := r.ReadVMOf(t.Context(), netip.MustParseAddr("10.0.0.1"), record); got != tt.want || (err != nil) != (got == owner.Unknown) {
			t.Errorf("%+v: got %v, %v", tt, got, err)
		}
	}
}
