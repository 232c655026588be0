// SPDX-License-Identifier: Apache-2.0

package auth

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	authenticationv1 "k8s.io/api/authentication/v1"
	"k8s.io/client-go/rest"
)

// issuer is an API server that has one node and makes tokens. It is called without a network, so
// the tests can run in a synctest bubble.
type issuer struct {
	life   time.Duration // longest life of a token
	uid    string        // of node-a
	down   atomic.Bool
	issued atomic.Int32
	calls  atomic.Int32
}

func (i *issuer) RoundTrip(r *http.Request) (*http.Response, error) {
	i.calls.Add(1)
	answer := func(code int, body string) (*http.Response, error) {
		return &http.Response{
			StatusCode: code, Header: http.Header{"Content-Type": {"application/json"}},
			Body: io.NopCloser(strings.NewReader(body)), Request: r,
		}, nil
	}
	switch r.Method + " " + r.URL.Path {
	case "GET /api/v1/nodes/node-a":
		return answer(200, fmt.Sprintf(`{"kind":"PartialObjectMetadata","apiVersion":"meta.k8s.io/v1","metadata":{"name":"node-a","uid":%q}}`, i.uid))
	case "POST /api/v1/namespaces/kube-system/serviceaccounts/allod-node/token":
		if i.down.Load() {
			return answer(403, statusJSON(403, "Forbidden"))
		}
		var ask authenticationv1.TokenRequest
		if err := json.NewDecoder(r.Body).Decode(&ask); err != nil {
			return nil, err
		}
		life := min(i.life, time.Duration(*ask.Spec.ExpirationSeconds)*time.Second)
		token := nodeJWT(ask.Spec.BoundObjectRef.Name, string(ask.Spec.BoundObjectRef.UID), time.Now(), life)
		i.issued.Add(1)
		return answer(201, fmt.Sprintf(`{"kind":"TokenRequest","apiVersion":"authentication.k8s.io/v1","status":{"token":%q}}`, token))
	}
	return answer(404, statusJSON(404, "NotFound"))
}

func nodeJWT(node, uid string, from time.Time, life time.Duration) string {
	return accountJWT("kube-system", node, uid, from, life)
}

func accountJWT(namespace, node, uid string, from time.Time, life time.Duration) string {
	return jwt(fmt.Sprintf(`{"iat":%d,"exp":%d,"kubernetes.io":{"namespace":%q,"serviceaccount":{"name":"allod-node"},"node":{"name":%q,"uid":%q}}}`,
		from.Unix(), from.Add(life).Unix(), namespace, node, uid))
}

// The manifests give the nodes' account without a namespace. It is then in the namespace of the
// agent's own account.
func TestAccountOf(t *testing.T) {
	for name, tt := range map[string]struct{ text, token, want string }{
		"with namespace":          {"lab/node", "", "lab/node"},
		"beside the agent's own":  {"node", accountJWT("lab", "node-a", "u1", time.Now(), time.Hour), "lab/node"},
		"of a user, not an agent": {"node", "secret", ""},
	} {
		got, err := accountOf(&rest.Config{BearerToken: tt.token}, tt.text)
		if tt.want == "" && (err == nil || !strings.Contains(err.Error(), "want NAMESPACE/node")) || tt.want != "" && got.String() != tt.want {
			t.Errorf("%s: %s, %v", name, got, err)
		}
	}
}

// runningToken is a NodeToken whose Run is called in a synctest bubble.
type runningToken struct {
	*NodeToken
	t    *testing.T
	api  *issuer
	file string // the token's file
	log  *bytes.Buffer
}

func newRunningToken(t *testing.T, life time.Duration) runningToken {
	t.Helper()
	k := runningToken{t: t, api: &issuer{life: life, uid: "u1"}, log: &bytes.Buffer{}}
	dir := filepath.Join(t.TempDir(), "allod.d")
	k.file = filepath.Join(dir, "token")
	var err error
	k.NodeToken, err = NewNodeToken(&rest.Config{Host: "https://api:6443", Transport: k.api, QPS: -1},
		Credential{Node: "node-a", Account: "kube-system/allod-node", Kubeconfig: filepath.Join(dir, "kubeconfig")}, slog.New(slog.NewTextHandler(k.log, &slog.HandlerOptions{Level: slog.LevelDebug})))
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// after waits for d and returns the number of tokens made meanwhile.
func (k runningToken) after(d time.Duration) int {
	before := k.api.issued.Load()
	<-time.After(d)
	synctest.Wait()
	return int(k.api.issued.Load() - before)
}

func (k runningToken) token() string {
	k.t.Helper()
	raw, err := os.ReadFile(k.file)
	if err != nil {
		k.t.Fatal(err)
	}
	return string(raw)
}

func (k runningToken) wants(what string, got, least, most int) {
	k.t.Helper()
	if got < least || got > most {
		k.t.Errorf("%s: %d tokens, want %d to %d", what, got, least, most)
	}
}

func inBubble(t *testing.T, life time.Duration, test func(k runningToken)) {
	synctest.Test(t, func(t *testing.T) {
		k := newRunningToken(t, life)
		done := make(chan error)
		ctx := t.Context() // ends before the bubble does
		go func() { done <- k.Run(ctx) }()
		t.Cleanup(func() {
			if err := <-done; err != nil {
				t.Errorf("Run: %v", err)
			}
		})
		synctest.Wait()
		test(k)
		for _, secret := range strings.Split(k.token(), ".")[1:2] {
			if strings.Contains(k.log.String(), secret) {
				t.Errorf("the log has the token:\n%s", k.log)
			}
		}
	})
}

// A token is replaced at half of the life that the API server gave it.
func TestTokenAtHalfLife(t *testing.T) {
	inBubble(t, 24*time.Hour, func(k runningToken) {
		k.wants("at the start", int(k.api.issued.Load()), 1, 1)
		k.wants("before half of its life", k.after(10*time.Hour), 0, 0)
		k.wants("after it", k.after(2*time.Hour), 1, 1)
		k.wants("in a day more", k.after(24*time.Hour), 2, 3)
		if n := k.api.calls.Load(); n > 2*5+1 {
			t.Errorf("%d calls", n)
		}
	})
	inBubble(t, time.Hour, func(k runningToken) { // the API server grants less than requested
		k.wants("in six hours", k.after(6*time.Hour), 11, 14)
	})
}

// Run corrects the files within a minute. While the files are right, it makes no call.
func TestTokenMended(t *testing.T) {
	for name, spoil := range map[string]func(k runningToken) error{
		"missing":            func(k runningToken) error { return os.Remove(k.file) },
		"the folder is gone": func(k runningToken) error { return os.RemoveAll(filepath.Dir(k.file)) },
		"empty":              func(k runningToken) error { return os.WriteFile(k.file, nil, 0o600) },
		"another node's": func(k runningToken) error {
			return os.WriteFile(k.file, []byte(nodeJWT("node-b", "u1", time.Now(), time.Hour)), 0o600)
		},
		"of another installation": func(k runningToken) error {
			return os.WriteFile(k.file, []byte(accountJWT("lab", "node-a", "u1", time.Now(), time.Hour)), 0o600)
		},
		"an older Node's (D5)": func(k runningToken) error {
			return os.WriteFile(k.file, []byte(nodeJWT("node-a", "u0", time.Now(), time.Hour)), 0o600)
		},
		"old": func(k runningToken) error {
			return os.WriteFile(k.file, []byte(nodeJWT("node-a", "u1", time.Now().Add(-40*time.Minute), time.Hour)), 0o600)
		},
		"from the future": func(k runningToken) error {
			return os.WriteFile(k.file, []byte(nodeJWT("node-a", "u1", time.Now().Add(time.Hour), time.Hour)), 0o600)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 24*time.Hour, func(k runningToken) {
				if err := spoil(k); err != nil {
					t.Fatal(err)
				}
				k.wants("in the next minute", k.after(time.Minute), 1, 1)
				if left, err := k.Fresh(t.Context()); left < 10*time.Hour || err != nil {
					t.Errorf("lasts %s, %v", left, err)
				}
				if err := os.WriteFile(k.kubeconfig, []byte("x"), 0o600); err != nil {
					t.Fatal(err)
				}
				k.wants("a kubeconfig needs no token", k.after(time.Minute), 0, 0)
				if want, err := k.Kubeconfig(); !bytes.Equal(want, read(t, k.kubeconfig)) || err != nil {
					t.Errorf("the kubeconfig is %q, %v", read(t, k.kubeconfig), err)
				}
			})
		})
	}
}

func read(t *testing.T, path string) []byte {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// The good token of an earlier process is kept.
func TestTokenKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newRunningToken(t, 24*time.Hour)
		if err := k.writeIfChanged(t.Context(), k.file, []byte(nodeJWT("node-a", "u1", time.Now().Add(-time.Hour), 24*time.Hour))); err != nil {
			t.Fatal(err)
		}
		if left, err := k.Fresh(t.Context()); left != 11*time.Hour || err != nil {
			t.Errorf("lasts %s, %v; want 11h", left, err)
		}
	})
}

// Run tries again after growing pauses while the API server gives no token. It logs how long the
// present token lasts, and logs the first success.
func TestTokenNotToBeHad(t *testing.T) {
	inBubble(t, time.Hour, func(k runningToken) {
		k.api.down.Store(true)
		calls := k.api.calls.Load()
		k.wants("while it is refused", k.after(50*time.Minute), 0, 0)
		if n := int(k.api.calls.Load()-calls) / 2; n < 6 || n > 20 {
			t.Errorf("%d attempts in 20 to 25 minutes", n)
		}
		for _, word := range []string{"level=WARN", "serviceaccounts", "manifests/rbac/node.yaml", "lasts=3", "lasts=1"} {
			if !strings.Contains(strings.ReplaceAll(k.log.String(), "token of kube-system/allod-node", "serviceaccounts"), word) {
				t.Errorf("the log lacks %q:\n%s", word, k.log)
			}
		}
		if want := parseToken(k.token()).Expires; k.Expires().Unix() != want {
			t.Errorf("expires %s, want %s", k.Expires(), time.Unix(want, 0))
		}
		k.api.down.Store(false)
		k.wants("when it is given again", k.after(8*time.Minute), 1, 1)
		if !strings.Contains(k.log.String(), "refreshed again") {
			t.Errorf("the log does not tell:\n%s", k.log)
		}
	})
}

// The kubeconfig has the agent's API server and its certificate authority, and no secret. Only root
// can read the two files.
func TestNodeKubeconfig(t *testing.T) {
	dir := t.TempDir()
	ca := filepath.Join(dir, "ca.crt")
	pem := []byte("-----BEGIN CERTIFICATE-----\n-----END CERTIFICATE-----\n")
	if err := os.WriteFile(ca, pem, 0o600); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, "allod.d", "kubeconfig")
	agent := &rest.Config{Host: "https://[fd00::1]:443", BearerToken: "hunter2", TLSClientConfig: rest.TLSClientConfig{ServerName: "kubernetes"}}
	agent.CAFile = ca
	k := &NodeToken{cfg: agent, kubeconfig: path}
	text, err := k.Kubeconfig()
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(text), "hunter2") {
		t.Errorf("it has the agent's own token:\n%s", text)
	}
	if err := k.writeIfChanged(t.Context(), path, text); err != nil {
		t.Fatal(err)
	}
	if err := k.writeIfChanged(t.Context(), k.tokenFile(), []byte("secret\n")); err != nil {
		t.Fatal(err)
	}
	cfg, err := ReadKubeconfig(path, "test")
	if err != nil {
		t.Fatal(err)
	}
	got := []string{cfg.Host, string(cfg.CAData), cfg.ServerName, cfg.BearerTokenFile}
	if diff := cmp.Diff([]string{agent.Host, string(pem), "kubernetes", k.tokenFile()}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if secret, err := bearerToken(cfg); secret != "secret" || err != nil {
		t.Errorf("token %q, %v", secret, err)
	}
	for path, want := range map[string]os.FileMode{path: 0o600, k.tokenFile(): 0o600, filepath.Dir(path): os.ModeDir | 0o700} {
		if info, err := os.Stat(path); err != nil || info.Mode() != want {
			t.Errorf("%s: %v, %v; want %v", path, info.Mode(), err, want)
		}
	}
}
