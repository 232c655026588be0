// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/multus"
)

// api is an API server that answers every call with answer.
func api(t *testing.T, answer func(path string) (int, string)) *rest.Config {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		code, body := answer(r.URL.Path)
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(code)
		_, _ = w.Write([]byte(body))
	}))
	t.Cleanup(s.Close)
	return &rest.Config{Host: s.URL, QPS: -1}
}

func status(code int, reason metav1.StatusReason) string {
	return fmt.Sprintf(`{"kind":"Status","apiVersion":"v1","status":"Failure","code":%d,"reason":%q,"message":"said no"}`, code, reason)
}

func TestReader(t *testing.T) {
	var asked string
	r, err := NewReader(api(t, func(path string) (int, string) {
		asked = path
		return 200, `{"kind":"PartialObjectMetadata","apiVersion":"meta.k8s.io/v1","metadata":{"name":"web","uid":"u1","annotations":{"a":"b","ipam.allod.io/x":"y"}},"spec":{"nodeName":"node-a"}}`
	}))
	if err != nil {
		t.Fatal(err)
	}
	m, err := r.Pod(t.Context(), "shop", "web", "u0")
	if err != nil || asked != "/api/v1/namespaces/shop/pods/web" {
		t.Fatalf("asked %s: %v", asked, err)
	}
	// Labels is never nil: a selector "!x" must match an object without labels.
	if m.UID != "u1" || m.Annotations["ipam.allod.io/x"] != "y" || m.Labels == nil || m.Node != "node-a" {
		t.Errorf("got %+v", m)
	}
}

// Each error says which object was read and, where possible, what the operator can do.
func TestReaderErrors(t *testing.T) {
	for _, tt := range []struct {
		code   int
		reason metav1.StatusReason
		says   string
	}{
		{http.StatusNotFound, metav1.StatusReasonNotFound, "has no pod shop/web"},
		{http.StatusNotFound, "", "check the server's address"}, // from a proxy, or from a server that is no API server
		{http.StatusForbidden, metav1.StatusReasonForbidden, "needs the verb get on pods"},
		{http.StatusUnauthorized, metav1.StatusReasonUnauthorized, "renew it"},
		{http.StatusInternalServerError, metav1.StatusReasonInternalError, "read pod shop/web"},
	} {
		r, err := NewReader(api(t, func(string) (int, string) {
			if tt.reason == "" {
				return tt.code, "<html>not here</html>"
			}
			return tt.code, status(tt.code, tt.reason)
		}))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := r.Pod(t.Context(), "shop", "web", "u0"); err == nil || !strings.Contains(err.Error(), tt.says) {
			t.Errorf("%d: %v; want %q", tt.code, err, tt.says)
		}
	}
}

// The log has method, status and path of each call. Only its owner can read it, and it is not
// written through a symbolic link.
func TestLogCalls(t *testing.T) {
	cfg := api(t, func(string) (int, string) {
		return http.StatusNotFound, status(http.StatusNotFound, metav1.StatusReasonNotFound)
	})
	path := filepath.Join(t.TempDir(), "calls")
	if err := apiclient.LogCalls(cfg, path); err != nil {
		t.Fatal(err)
	}
	r, err := NewReader(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.Node(t.Context(), "node-a"); err == nil {
		t.Fatal("a missing node was read")
	}
	text, err := os.ReadFile(path)
	if err != nil || string(text) != "GET 404 /api/v1/nodes/node-a\n" {
		t.Errorf("got %q, %v", text, err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v, %v", info.Mode(), err)
	}
	link := path + ".link"
	if err := os.Symlink(path, link); err != nil {
		t.Fatal(err)
	}
	if err := apiclient.LogCalls(cfg, link); err == nil {
		t.Error("a link was followed")
	}
}

// readerOf returns a Reader whose calls all get the same answer.
func readerOf(t *testing.T, code int, body string) *Reader {
	t.Helper()
	r, err := NewReader(api(t, func(string) (int, string) { return code, body }))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestClusterWithFurtherPagesIsNotSmall(t *testing.T) {
	r := readerOf(t, http.StatusOK, `{"kind":"PodList","apiVersion":"v1","metadata":{"continue":"2"},"items":[{}]}`)
	if got, isSmall, err := r.PodsOfSmallCluster(t.Context(), 1); err != nil || isSmall || got != nil {
		t.Errorf("got %+v, small: %t, %v", got, isSmall, err)
	}
}

// A pod that cannot be read must not look deleted (INV-1).
func TestReadPod(t *testing.T) {
	for code, body := range map[int]string{
		http.StatusOK:        `{"kind":"Pod","apiVersion":"v1","metadata":{"uid":"u1","annotations":{"k8s.v1.cni.cncf.io/networks":"lan"}}}`,
		http.StatusNotFound:  status(http.StatusNotFound, metav1.StatusReasonNotFound),
		http.StatusForbidden: status(http.StatusForbidden, metav1.StatusReasonForbidden),
	} {
		got, err := readerOf(t, code, body).ReadPod(t.Context(), "shop", "web")
		if (err != nil) != (code == http.StatusForbidden) || got.Is("u1") != (code == http.StatusOK) || got.Is("u1") != (len(got.Networks) == 1) {
			t.Errorf("status %d: got %+v, %v", code, got, err)
		}
	}
}

// A node that cannot be read must not look deleted (INV-1).
func TestReadNode(t *testing.T) {
	const node = `{"kind":"Node","apiVersion":"v1","metadata":{"name":"a"},"spec":{"taints":[{"key":%q}]},"status":{"conditions":[{"type":"Ready","status":%q}]}}`
	for want, r := range map[owner.Presence]*Reader{
		owner.Present:      readerOf(t, http.StatusOK, fmt.Sprintf(node, "other", "True")),
		owner.Silent:       readerOf(t, http.StatusOK, fmt.Sprintf(node, "other", "Unknown")),
		owner.OutOfService: readerOf(t, http.StatusOK, fmt.Sprintf(node, corev1.TaintNodeOutOfService, "Unknown")),
		owner.Absent:       readerOf(t, http.StatusNotFound, `{"kind":"Status","apiVersion":"v1","status":"Failure","code":404,"reason":"NotFound","details":{"kind":"nodes","name":"a"}}`),
		owner.Unknown:      readerOf(t, http.StatusForbidden, status(http.StatusForbidden, metav1.StatusReasonForbidden)),
	} {
		if got := r.ReadNode(t.Context(), "a"); got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func TestNetworkConfig(t *testing.T) {
	for code, want := range map[int]string{http.StatusOK: "{}", http.StatusNotFound: ""} {
		got, err := readerOf(t, code, `{"spec":{"config":"{}"}}`).NetworkConfig(t.Context(), multus.Network{Namespace: "shop", Name: "lan"})
		if err != nil || got != want {
			t.Errorf("status %d: got %q, %v", code, got, err)
		}
	}
}

func TestRefusedReadIsNoEmptyAnswer(t *testing.T) {
	r, errs := readerOf(t, http.StatusForbidden, status(http.StatusForbidden, metav1.StatusReasonForbidden)), map[string]error{}
	_, errs["NetworkConfig"] = r.NetworkConfig(t.Context(), multus.Network{Namespace: "shop", Name: "lan"})
	_, _, errs["PodsOfSmallCluster"] = r.PodsOfSmallCluster(t.Context(), 1)
	_, errs["Instance"] = r.Instance(t.Context(), "shop", "db")
	_, errs["InstanceWithTaps"] = r.InstanceWithTaps(t.Context(), "shop", "db")
	_, _, errs["ReadGuest"] = r.ReadGuest(t.Context(), "shop", "db")
	_, errs["ListLaunchers"] = r.ListLaunchers(t.Context(), "shop", "i1")
	_, errs["ExternalIPs"] = (&ExternalIPs{API: r.cfg}).Find(t.Context(), netip.Addr{})
	errs["CheckHealth"] = apiclient.CheckHealth(r.cfg)(t.Context())
	for name, err := range errs {
		if !apierrors.IsForbidden(err) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
