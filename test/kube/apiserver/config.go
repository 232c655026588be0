// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"context"
	"fmt"
	"os/exec"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
)

// Config returns a client configuration of the cluster's administrator, without a limit on
// requests. Every call returns a new value.
func (s *Server) Config() *rest.Config { return s.ConfigFor(s.adminToken) }

// ConfigFor is Config with another bearer token. An empty token is anonymous.
func (s *Server) ConfigFor(token string) *rest.Config {
	return &rest.Config{
		Host: s.url, BearerToken: token, QPS: -1,
		TLSClientConfig: rest.TLSClientConfig{CAData: s.ca},
	}
}

// AdminToken returns the bearer token of the cluster's administrator.
func (s *Server) AdminToken() string { return s.adminToken }

// Kubeconfig writes a kubeconfig with this token to path. Only its owner can read the file.
func (s *Server) Kubeconfig(path, token string) error { return s.kubeconfig(path, s.url, token) }

func (s *Server) kubeconfig(path, url, token string) error {
	c := api.NewConfig()
	c.Clusters["test"] = &api.Cluster{Server: url, CertificateAuthorityData: s.ca}
	c.AuthInfos["test"] = &api.AuthInfo{Token: token}
	c.Contexts["test"] = &api.Context{Cluster: "test", AuthInfo: "test"}
	c.CurrentContext = "test"
	if err := clientcmd.WriteToFile(*c, path); err != nil {
		return fmt.Errorf("write kubeconfig: %w", err)
	}
	return nil
}

// Kubectl runs kubectl as the cluster's administrator and returns its output.
func (s *Server) Kubectl(ctx context.Context, args ...string) (string, error) {
	kubectl, err := Program("KUBECTL", "kubectl")
	if err != nil {
		return "", err
	}
	path := s.path("kubectl.conf")
	if err := s.Kubeconfig(path, s.adminToken); err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, kubectl, args...)
	cmd.Env = []string{"KUBECONFIG=" + path, "HOME=" + s.dir} // kubectl keeps its cache of the API there
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("kubectl %s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return string(out), nil
}

// NodeToken returns a token of a service account that is bound to a Node object, like the token
// of a node's agent: it contains the node's name. Service account and node must exist.
func (s *Server) NodeToken(ctx context.Context, namespace, name, node string) (string, error) {
	client, err := kubernetes.NewForConfig(s.Config())
	if err != nil {
		return "", err
	}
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
