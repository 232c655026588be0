// SPDX-License-Identifier: Apache-2.0

//go:build integration

package apiserver_test

import (
	"context"
	"strings"
	"testing"

	"github.com/allod/allod/test/kube/apiserver"
)

const (
	prepared = `
{apiVersion: v1, kind: ConfigMap, metadata: {name: edited}, data: {by: nobody}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: deleted}}
`
	// No controller runs that would let the namespace or the Node go.
	leftovers = thingCRD + `
---
{apiVersion: test.example.org/v1, kind: Thing, metadata: {name: left}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: left}}
---
{apiVersion: v1, kind: Node, metadata: {name: left, finalizers: [test.example.org/keep]}}
---
{apiVersion: v1, kind: Service, metadata: {name: left}, spec: {type: NodePort, clusterIP: 10.96.0.9, ports: [{port: 80, nodePort: 30080}]}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: edited}, data: {by: test}}
`
	admissionRule = `{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: left},
  spec: {policyName: none, validationActions: [Deny]}}`
)

func TestPoolLendsCleanServers(t *testing.T) {
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	pool := &apiserver.Pool{Prepare: func(ctx context.Context, s *apiserver.Server) error { return s.Apply(ctx, []byte(prepared)) }}
	defer pool.Close()
	s, err := pool.Get(ctx)
	must(err)
	kubectl := func(line string) string {
		t.Helper()
		out, err := s.Kubectl(ctx, strings.Fields(line)...)
		must(err)
		return out
	}
	const state = "get configmaps,crds,ipaddresses,namespaces,nodes,services -o custom-columns=:kind,:metadata.name,:metadata.uid,:data.by"
	want := kubectl(state)
	must(s.Apply(ctx, []byte(leftovers)))
	kubectl("delete configmap deleted")
	pool.Put(s)

	next, err := pool.Get(ctx)
	must(err)
	if next != s {
		t.Fatal("the pool has started a second server, although the first one was idle")
	}
	if got := kubectl(state); got != want {
		t.Errorf("after the reset the server has\n%swant\n%s", got, want)
	}
	must(s.Apply(ctx, []byte(thingCRD)))
	if got := kubectl("get things -o name"); got != "" {
		t.Errorf("an object has returned with its CRD: %s", got)
	}
	// The Service's IP address and port are free again.
	must(s.Apply(ctx, []byte(strings.ReplaceAll(leftovers, "left", "next"))))

	must(s.Apply(ctx, []byte(admissionRule)))
	pool.Put(s)
	t.Setenv("KUBE_APISERVER", "/bin/false") // The failed start shows that the pool wants a new server.
	if _, err := pool.Get(ctx); err == nil || !strings.Contains(err.Error(), "false has ended") {
		t.Errorf("after a change of the admission rules: error %v; want the start of a new server", err)
	}
}
