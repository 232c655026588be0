// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"context"
	"encoding/json"
	"fmt"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// EnsureAccount creates a service account, unless it exists.
func (s *Server) EnsureAccount(ctx context.Context, namespace, name string) error {
	account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Name: name}}
	_, err := s.Core().CoreV1().ServiceAccounts(namespace).Create(ctx, account, metav1.CreateOptions{})
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("create account %s/%s: %w", namespace, name, err)
	}
	return nil
}

const boundAccount = `
apiVersion: v1
kind: ServiceAccount
metadata: {name: %[2]s, namespace: %[1]s}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: %[2]s}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: %[3]s}
subjects: [{kind: ServiceAccount, name: %[2]s, namespace: %[1]s}]
`

// GrantRole creates a service account with an existing ClusterRole, and returns when that is in effect.
func (s *Server) GrantRole(ctx context.Context, namespace, account, role string) error {
	return s.Apply(ctx, fmt.Appendf(nil, boundAccount, namespace, account, role))
}

// GrantRules is GrantRole with a ClusterRole that has the account's name. A later call replaces the rules.
func (s *Server) GrantRules(ctx context.Context, namespace, account string, rules []rbacv1.PolicyRule) error {
	text, err := json.Marshal(rules)
	if err != nil {
		return err
	}
	const role = "---\n{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: %[3]s}, rules: %[4]s}"
	return s.Apply(ctx, fmt.Appendf(nil, boundAccount+role, namespace, account, account, text))
}

// Token returns a token of a service account that is bound to no object. It is valid for a day,
// because a benchmark can take longer than the default of an hour.
func (s *Server) Token(ctx context.Context, namespace, account string) (string, error) {
	request := &authenticationv1.TokenRequest{Spec: authenticationv1.TokenRequestSpec{ExpirationSeconds: new(int64(24 * 3600))}}
	r, err := s.Core().CoreV1().ServiceAccounts(namespace).CreateToken(ctx, account, request, metav1.CreateOptions{})
	if err != nil {
		return "", fmt.Errorf("token of %s/%s: %w", namespace, account, err)
	}
	return r.Status.Token, nil
}

// AccountKubeconfig writes a kubeconfig with a new Token of a service account to path.
func (s *Server) AccountKubeconfig(ctx context.Context, path, namespace, account string) error {
	token, err := s.Token(ctx, namespace, account)
	if err != nil {
		return err
	}
	return s.Kubeconfig(path, token)
}

// NodeToken returns a token of a service account that is bound to a Node object, like the token
// of a node's agent: it contains the node's name. Service account and node must exist.
func (s *Server) NodeToken(ctx context.Context, namespace, name, node string) (string, error) {
	client := s.Core()
	n, err := client.CoreV1().Nodes().Get(ctx, node, metav1.GetOptions{})
	if err != nil {
		return "", fmt.Errorf("token of %s/%s for node %s: %w", namespace, name, node, err)
	}
	request := &authenticationv1.TokenRequest{Spec: authenticationv1.TokenRequestSpec{
		BoundObjectRef: &authenticationv1.BoundObjectReference{Kind: "Node", APIVersion: "v1", Name: node, UID: n.UID},
	}}
	var tokens [2]string // AwaitToken uses the second one, so that the server remembers it instead of the first
	for i := range tokens {
		r, err := client.CoreV1().ServiceAccounts(namespace).CreateToken(ctx, name, request, metav1.CreateOptions{})
		if err != nil {
			return "", fmt.Errorf("token of %s/%s for node %s: %w", namespace, name, node, err)
		}
		tokens[i] = r.Status.Token
	}
	return tokens[0], s.AwaitToken(ctx, tokens[1], true)
}
