// SPDX-License-Identifier: Apache-2.0

package auth

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/cert"
)

const secret = "s3cr3t-t0ken"

func write(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func kubeconfig(user string) string {
	return `{"apiVersion":"v1","kind":"Config","current-context":"c",
"clusters":[{"name":"k","cluster":{"server":"https://127.0.0.1:6443"}}],
"contexts":[{"name":"c","context":{"cluster":"k","user":"u"}}],
"users":[{"name":"u","user":` + user + `}]}`
}

func TestConfig(t *testing.T) {
	cfg, err := ReadKubeconfig(write(t, "kubeconfig", kubeconfig(`{"token":"`+secret+`"}`)), "agent/1")
	if err != nil {
		t.Fatal(err)
	}
	if cfg.Host != "https://127.0.0.1:6443" || cfg.BearerToken != secret || cfg.UserAgent != "agent/1" || cfg.QPS != -1 {
		t.Errorf("got %s, %s, QPS %v", cfg.Host, cfg.UserAgent, cfg.QPS)
	}
}

// Outside a pod no service account exists, and the error says what to do.
func TestInClusterOutside(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	_, err := InCluster("agent/1")
	if !errors.Is(err, rest.ErrNotInCluster) || !strings.Contains(err.Error(), "kubeconfig") {
		t.Errorf("got %v", err)
	}
}

// A relative path of a token file starts at the directory of the kubeconfig.
func TestConfigTokenFile(t *testing.T) {
	path := write(t, "kubeconfig", kubeconfig(`{"tokenFile":"token"}`))
	if err := os.WriteFile(filepath.Join(filepath.Dir(path), "token"), []byte(secret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, err := ReadKubeconfig(path, "")
	if err != nil {
		t.Fatal(err)
	}
	if got, err := bearerToken(cfg); err != nil || got != secret {
		t.Errorf("got %q, %v", got, err)
	}
}

// Errors about a kubeconfig name the file and never quote it: it holds a secret.
func TestConfigErrors(t *testing.T) {
	whole := kubeconfig(`{"token":"` + secret + `"}`)
	for name, text := range map[string]string{
		"empty": "", "garbled": "token: " + secret + "\n\t{", "cut short": whole[:len(whole)-20], "not a kubeconfig": `["` + secret + `"]`,
		"no such context":   strings.Replace(whole, `"current-context":"c"`, `"current-context":"d"`, 1),
		"no server":         strings.Replace(whole, "https://127.0.0.1:6443", "", 1),
		"password in a URL": strings.Replace(whole, `"server":"https://127.0.0.1:6443"`, `"server":"https://h","proxy-url":"ftp://bob:`+secret+`@h"`, 1),
	} {
		path := write(t, "kubeconfig", text)
		_, err := ReadKubeconfig(path, "")
		if err == nil || !strings.Contains(err.Error(), path) || strings.Contains(err.Error(), secret) {
			t.Errorf("%s: %v; want an error that names the file and quotes nothing of it", name, err)
		}
	}
	if _, err := ReadKubeconfig(filepath.Join(t.TempDir(), "none"), ""); !errors.Is(err, ErrNoKubeconfig) {
		t.Errorf("no file: %v", err)
	}
}

// An expired credential is an error only if the API server refuses it, too: the clock of this
// machine may be wrong. A credential without an end, for example an opaque token, is no error.
func TestCredential(t *testing.T) {
	now := time.Now()
	ends := func(at time.Time) string {
		return fmt.Sprintf(`{"token":%q}`, jwt(fmt.Sprintf(`{"exp":%d}`, at.Unix())))
	}
	pair, key, err := cert.GenerateSelfSignedCertKeyWithOptions(cert.SelfSignedCertKeyOptions{Host: "node", MaxAge: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	encoded := base64.StdEncoding.EncodeToString
	for user, says := range map[string]string{
		ends(now.Add(time.Hour)):          "",
		ends(now.Add(-time.Minute)):       "expired at",
		`{"token":"opaque"}`:              "",
		`{}`:                              "no credential",
		`{"tokenFile":"/none/token"}`:     "/none/token",
		`{"tokenFile":"/dev/null"}`:       "no credential",
		`{"username":"a","password":"b"}`: "",
		fmt.Sprintf(`{"client-certificate-data":%q,"client-key-data":%q}`, encoded(pair), encoded(key)): "expired at",
	} {
		for _, code := range []int{http.StatusUnauthorized, http.StatusCreated, http.StatusForbidden, http.StatusServiceUnavailable} {
			cfg, err := ReadKubeconfig(write(t, "kubeconfig", kubeconfig(user)), "")
			if err == nil {
				cfg.Wrap(func(http.RoundTripper) http.RoundTripper { return answers(func() int { return code }) })
				err = CheckCredential(t.Context(), cfg)
			}
			says := says
			if says == "expired at" && code != http.StatusUnauthorized {
				says = ""
			}
			if (err != nil) != (says != "") || err != nil && !strings.Contains(err.Error(), says) {
				t.Errorf("%.40s, and the API server answers %d: %v, want %q", user, code, err, says)
			}
		}
	}
}
