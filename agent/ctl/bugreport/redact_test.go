// SPDX-License-Identifier: Apache-2.0

package bugreport

import (
	"encoding/json"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

func TestRedactText(t *testing.T) {
	for _, text := range []string{
		"Authorization: Bearer abc.PLANTED", "authorization: basic PLANTED==", `"Authorization":["Bearer PLANTED"]`,
		"sent eyJhbGciOiJSUzI1NiJ9.PLANTED.PLANTED to", "eyJhbGciOiJSUzI1NiJ9.PLANTED",
		"https://me:PLANTED@proxy:3128/", "http://me:p@PLANTED@proxy", "https://PLANTED@git.example.com",
		"http://me:PLANTED/PLANTED@proxy", "password: |\n  PLANTED\n  PLANTED\nnext: 1", `"token: >-\n  PLANTED"`,
		"token=PLANTED", "token: abcdef.PLANTED", "password: PLANTED", "--token PLANTED", "--client-secret=PLANTED",
		"/path?access_token=PLANTED&x=1", "AWS_SECRET_ACCESS_KEY=PLANTED", "client-key-data: PLANTED",
		`password="a \" PLANTED"`, `password='a PLANTED'`, `{"k8s_auth_token": "PLANTED"}`, `msg="conf {\"apiKey\":\"a PLANTED\"}"`,
		"PrivateKey = yAnz5TF+lXXJte14tji3zlMNq+PLANTED=", "private key: yAnz5TF+PLANTED=",
		"-----BEGIN RSA PRIVATE KEY-----\nPLANTED\n-----END RSA PRIVATE KEY-----", "-----BEGIN PRIVATE KEY-----\nPLANTED",
	} {
		if got := redactText(text); strings.Contains(got, "PLANTED") || !strings.Contains(got, redacted) {
			t.Errorf("%q became %q", text, got)
		}
	}
	if got := redactText("StdinData:[123 34 116] end"); got != "StdinData:[REDACTED] end" {
		t.Errorf("the bytes of Multus became %q", got)
	}
}

func TestRedactTextKeepsTheEvidence(t *testing.T) {
	for _, text := range []string{
		`level=WARN err="renew the token: serviceaccounts \"allod-node\" is forbidden"`,
		`create token: Post "https://10.96.0.1:443/api": connection refused`,
		"https://registry.example.com:5000/allod@sha256:ab12",
		"pod shop/db-secret: waiting for 10.64.0.7",
		`publicKey=xTIBA5rboUvnH4htodjb6e697QjLERt1NAB4mZqp8Dg= image=example.com/allod@sha256:ab12`,
	} {
		if got := redactText(text); got != text {
			t.Errorf("%q became %q", text, got)
		}
	}
}

func TestRedactedJSONStaysValid(t *testing.T) {
	text, _ := json.Marshal(map[string]any{
		"token": "PLANTED", "a": "password=PLANTED", "b": `{"secret":"PLANTED"}`, "c": "ends with token:", "d": "http://a:PLANTED@b",
		"credentials": map[string]int{"n": 1},
	})
	if got := redactText(string(text)); !json.Valid([]byte(got)) || strings.Contains(got, "PLANTED") {
		t.Errorf("%s became %s", text, got)
	}
}

func TestRedactObject(t *testing.T) {
	var object map[string]any
	err := yaml.Unmarshal([]byte(`
metadata:
  annotations: {kubectl.kubernetes.io/last-applied-configuration: PLANTED, ipam.allod.io/underlay: 192.0.2.1, evilallod.io/x: PLANTED}
  managedFields: [{manager: PLANTED}]
data: {ALLOD_MTU: "1400", ALLOD_TOKEN: PLANTED, network.conflist: PLANTED}
binaryData: {a: PLANTED}
spec:
  template:
    metadata: {annotations: {vault: PLANTED}}
    spec:
      tolerations: [{key: dedicated}]
      containers:
      - args: [node, --token, PLANTED, --password=PLANTED, --pprof]
        env: [{name: DB, value: PLANTED}, {name: ALLOD_LOG_LEVEL, value: debug}, {name: ALLOD_SECRET, value: PLANTED}]
        livenessProbe: {httpGet: {httpHeaders: [{name: X, value: PLANTED}]}}
`), &object)
	if err != nil {
		t.Fatal(err)
	}
	got, _ := yaml.Marshal(redactObject(object))
	if strings.Contains(string(got), "PLANTED") {
		t.Errorf("a secret is left:\n%s", got)
	}
	for _, want := range []string{"192.0.2.1", "1400", "dedicated", "--pprof", "debug"} {
		if !strings.Contains(string(got), want) {
			t.Errorf("%s is lost:\n%s", want, got)
		}
	}
}
