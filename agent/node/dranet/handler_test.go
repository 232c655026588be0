// SPDX-License-Identifier: Apache-2.0

package dranet

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/allod/allod/agent/kube/dra"
	"github.com/allod/allod/ipam"
)

const (
	allocatePath = "/GetProfileConfig"
	releasePath  = "/ReleaseProfileConfig"

	validAllocation = `{"device": {"name": "eth1", "future": 1}, "config": {"profile": "allod.io/fabric", "interface": {}},
		"claim": {"metadata": {"namespace": "shop", "name": "nic", "uid": "c1"},
		"status": {"reservedFor": [{"resource": "pods", "name": "web", "uid": "p1"}]}}}`
	validRelease = `{"device": {"name": ""}, "claim_uid": "c1",
		"config": {"profile": "allod.io/fabric", "interface": {"addresses": ["192.0.2.5/24", "192.0.2.5/24", "none"]}}}`
)

// recordingBackend fails each call with err, unless that is nil.
type recordingBackend struct {
	err         error
	allocations []Allocation
	releases    []Release
}

func (b *recordingBackend) Allocate(_ context.Context, a Allocation) ([]netip.Prefix, error) {
	b.allocations = append(b.allocations, a)
	return []netip.Prefix{netip.MustParsePrefix("192.0.2.5/24")}, b.err
}

func (b *recordingBackend) Release(_ context.Context, r Release) error {
	b.releases = append(b.releases, r)
	return b.err
}

func sendRequest(t *testing.T, b Backend, method, path, body string) (status int, text string) {
	w := httptest.NewRecorder()
	NewHandler(b).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), method, path, strings.NewReader(body)))
	return w.Code, strings.TrimSpace(w.Body.String())
}

func TestAnswers(t *testing.T) {
	for _, tt := range []struct {
		method, path, body string
		err                error
		status             int
		want               string
	}{
		{http.MethodGet, "/health", "", errors.New("down"), http.StatusOK, `{"cloudProvider":false,"profileProvider":true}`},
		{http.MethodPost, allocatePath, validAllocation, nil, http.StatusOK, `{"interface":{"addresses":["192.0.2.5/24"]}}`},
		{http.MethodPost, allocatePath, validAllocation, ipam.ErrExhausted, http.StatusConflict, ipam.ErrExhausted.Error()},
		{http.MethodPost, allocatePath, validAllocation, errors.New("down"), http.StatusInternalServerError, "down"},
		{http.MethodPost, releasePath, validRelease, nil, http.StatusOK, "{}"},
		{http.MethodPost, releasePath, validRelease, errors.New("disk full"), http.StatusInternalServerError, "disk full"},
	} {
		if status, text := sendRequest(t, &recordingBackend{err: tt.err}, tt.method, tt.path, tt.body); status != tt.status || text != tt.want {
			t.Errorf("%s with %v: %d %s, want %d %s", tt.path, tt.err, status, text, tt.status, tt.want)
		}
	}
}

func TestRequestsThatReachNoBackend(t *testing.T) {
	tooMany := `"addresses": [` + strings.Repeat(`"192.0.2.5/24", `, maxStatic)
	for _, tt := range []struct {
		name, path, old, replacement string
		status                       int
		cause                        string
	}{
		{"no JSON", allocatePath, "{", "<", http.StatusBadRequest, "JSON"},
		{"too large", allocatePath, "{", "{" + strings.Repeat(" ", maxBody), http.StatusRequestEntityTooLarge, "bytes"},
		{"DRANET 1.4", allocatePath, `"claim":`, `"claim_uid": "c1", "other":`, http.StatusBadRequest, "needs DRANET 1.5"},
		{"no claim UID", allocatePath, `"c1"`, `""`, http.StatusBadRequest, "UID"},
		{"a namespace with a slash", allocatePath, `"shop"`, `"a/b"`, http.StatusBadRequest, "namespace"},
		{"no consumer", allocatePath, "reservedFor", "other", http.StatusBadRequest, "0 consumers"},
		{"two consumers", allocatePath, "[{", "[{}, {", http.StatusBadRequest, "2 consumers"},
		{"no pod", allocatePath, `"pods"`, `"podgroups"`, http.StatusBadRequest, "for a pod"},
		{"no device", allocatePath, `"eth1"`, `""`, http.StatusBadRequest, "device"},
		{"a long device name", allocatePath, "eth1", strings.Repeat("e", 1000), http.StatusBadRequest, "device"},
		{"a line break in a UID", allocatePath, "p1", `p\n1`, http.StatusBadRequest, "UID"},
		{"another provider", allocatePath, "allod.io/", "example.com/", http.StatusNotFound, "allod.io/POOL"},
		{"no pool", allocatePath, "/fabric", "/", http.StatusBadRequest, "POOL/RANGE"},
		{"no range", allocatePath, "/fabric", "/fabric/", http.StatusBadRequest, "POOL/RANGE"},
		{"the prefix before each pool", allocatePath, "/fabric", "/fabric,allod.io/fabric6", http.StatusBadRequest, "twice"},
		{"a long profile", allocatePath, "/fabric", "/" + strings.Repeat("a,", 200) + "a", http.StatusBadRequest, "fewer pools"},
		{"DHCP", allocatePath, "{}", `{"addressing": "DHCP"}`, http.StatusBadRequest, "DHCP"},
		{"the older field for DHCP", allocatePath, "{}", `{"dhcp": true}`, http.StatusBadRequest, "DHCP"},
		{"unnumbered", allocatePath, "{}", `{"addressing": "Unnumbered"}`, http.StatusBadRequest, "no address"},
		{"no prefix length", allocatePath, "{}", `{"addresses": ["192.0.2.5"]}`, http.StatusBadRequest, "prefix length"},
		{"too many addresses", allocatePath, "{}", "{" + tooMany + `""]}`, http.StatusBadRequest, "at most"},
		{"a release without a claim", releasePath, `"c1"`, `""`, http.StatusBadRequest, "claim_uid"},
		{"a release of too many", releasePath, `"addresses": [`, tooMany, http.StatusBadRequest, "at most"},
		{"a release without addresses", releasePath, "addresses", "other", http.StatusOK, "{}"},
		{"a release for another provider", releasePath, "allod.io/", "example.com/", http.StatusOK, "{}"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var b recordingBackend
			body := map[string]string{allocatePath: validAllocation, releasePath: validRelease}[tt.path]
			status, text := sendRequest(t, &b, http.MethodPost, tt.path, strings.Replace(body, tt.old, tt.replacement, 1))
			if status != tt.status || !strings.Contains(text, tt.cause) || b.allocations != nil || b.releases != nil {
				t.Errorf("%d %s, with %+v; want %d, %q and no call", status, text, b, tt.status, tt.cause)
			}
		})
	}
}

func FuzzRequests(f *testing.F) {
	f.Add([]byte(validAllocation))
	f.Add([]byte(validRelease))
	f.Fuzz(func(t *testing.T, data []byte) {
		if a, err := parseAllocation(data); err == nil {
			_, err := dra.ParseProfile(a.Owner.Network)
			if err != nil || slices.Contains([]string{a.ClaimUID, a.Owner.Namespace, a.Owner.Pod, a.Owner.PodUID, a.Owner.IfName}, "") {
				t.Errorf("the allocation %+v is incomplete: %v", a, err)
			}
		}
		r, _ := parseRelease(data)
		if len(r.Addrs) > 0 && (r.ClaimUID == "" || r.Profile == "") {
			t.Errorf("the release %+v could not be queued", r)
		}
	})
}
