// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"context"
	"fmt"
	"os/exec"
	"strings"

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

// Core returns the administrator's client for the built-in kinds.
func (s *Server) Core() *kubernetes.Clientset {
	s.coreOnce.Do(func() {
		config := s.Config()
		config.WarningHandler = rest.NoWarnings{} // Some tests use names that are too long for DNS.
		s.core = kubernetes.NewForConfigOrDie(config)
	})
	return s.core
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
