// SPDX-License-Identifier: Apache-2.0

//go:build integration

package apiserver_test

import (
	"path/filepath"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/allod/allod/test/kube/apiserver"
)

// When an account has the answer to a call, the call is recorded, and the account's line has
// counted its bytes. Calls of the administrator are not recorded.
func TestAuditAndLine(t *testing.T) {
	ctx, s := t.Context(), apiserver.New(t)
	audit, err := s.Audit(ctx)
	if err != nil {
		t.Fatal(err)
	}
	manifest := "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: agent, namespace: kube-system}\n---\napiVersion: v1\nkind: Node\nmetadata: {name: a}\n"
	if err := s.Apply(ctx, []byte(manifest)); err != nil {
		t.Fatal(err)
	}
	token, err := s.NodeToken(ctx, "kube-system", "agent", "a")
	if err != nil {
		t.Fatal(err)
	}
	line, err := s.Line(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer line.Close()
	path := filepath.Join(t.TempDir(), "kubeconfig")
	if err := line.Kubeconfig(path, token); err != nil {
		t.Fatal(err)
	}
	config, err := clientcmd.BuildConfigFromFlags("", path)
	if err != nil {
		t.Fatal(err)
	}
	c, err := kubernetes.NewForConfig(config)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := audit.Take(); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		if _, err := c.CoreV1().Nodes().List(ctx, metav1.ListOptions{}); !apierrors.IsForbidden(err) {
			t.Fatalf("LIST of nodes: %v; want forbidden", err)
		}
		calls, err := audit.Take()
		if err != nil || len(calls) != 1 || calls[0].Verb != "list" || calls[0].User.Username != "system:serviceaccount:kube-system:agent" {
			t.Errorf("recorded: %+v, %v; want the one call of the agent", calls, err)
		}
	}
	if line.Bytes() < 1000 {
		t.Errorf("%d bytes have passed, with certificates and three calls", line.Bytes())
	}
}
