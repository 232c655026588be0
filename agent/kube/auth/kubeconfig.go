// SPDX-License-Identifier: Apache-2.0

package auth

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/cert"

	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/internal/plaintext"
)

// ErrNoKubeconfig means that the kubeconfig does not exist. The caller may try again: an
// installation that is running will write it.
var ErrNoKubeconfig = errors.New("kubeconfig not found")

// InCluster returns the client configuration of the pod that this process runs in, with the pod's
// service account. The rate of calls is not limited (see Config). InCluster makes no call.
func InCluster(userAgent string) (*rest.Config, error) {
	cfg, err := rest.InClusterConfig()
	if err != nil {
		return nil, fmt.Errorf("read this pod's service account: %w; outside a pod, specify a kubeconfig", err)
	}
	return withoutRateLimit(cfg, userAgent), nil
}

// ReadKubeconfig reads the kubeconfig at path. Clients send userAgent. Their rate of calls is not limited:
// a process makes few calls, and the API server has its own priority and fairness. Config makes no
// call. Errors never quote the file, because it holds a secret.
func ReadKubeconfig(path, userAgent string) (*rest.Config, error) {
	raw, err := plaintext.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("%w: %s", ErrNoKubeconfig, path)
	case err != nil:
		return nil, fmt.Errorf("kubeconfig: %w", err)
	}
	if len(bytes.TrimSpace(raw)) == 0 {
		return nil, fmt.Errorf("kubeconfig %s: it is empty", path)
	}
	file, err := clientcmd.Load(raw)
	if err != nil {
		return nil, fmt.Errorf("kubeconfig %s: the file is not a kubeconfig, or is truncated", path)
	}
	for _, c := range file.Clusters { // paths are relative to the kubeconfig, as for kubectl
		c.LocationOfOrigin = path
	}
	for _, a := range file.AuthInfos {
		a.LocationOfOrigin = path
	}
	if err := clientcmd.ResolveLocalPaths(file); err != nil {
		return nil, fmt.Errorf("kubeconfig %s: %w", path, err)
	}
	cfg, err := clientcmd.NewDefaultClientConfig(*file, nil).ClientConfig()
	if clientcmd.IsEmptyConfig(err) {
		return nil, fmt.Errorf("kubeconfig %s: it names no cluster", path)
	}
	if err != nil {
		return nil, fmt.Errorf("kubeconfig %s: %s", path, apiclient.Redact(err.Error()))
	}
	return withoutRateLimit(cfg, userAgent), nil
}

func withoutRateLimit(cfg *rest.Config, userAgent string) *rest.Config {
	cfg.UserAgent, cfg.QPS = userAgent, -1
	return cfg
}

// bearerToken returns the bearer token of cfg; "" if cfg has another kind of credential.
func bearerToken(cfg *rest.Config) (string, error) {
	if cfg.BearerTokenFile == "" {
		return cfg.BearerToken, nil
	}
	raw, err := plaintext.ReadFile(cfg.BearerTokenFile)
	if err != nil {
		return "", fmt.Errorf("token of the kubeconfig: %w", err)
	}
	return strings.TrimSpace(string(raw)), nil
}

// reachTimeout limits the call that asks the API server whether it accepts a credential.
const reachTimeout = 3 * time.Second

// CheckCredential returns an error if the credential of cfg is missing, cannot be read or has
// expired. The clock of this machine may be wrong. So a credential counts as expired only if the
// API server refuses it, too.
func CheckCredential(ctx context.Context, cfg *rest.Config) error {
	token, err := bearerToken(cfg)
	if err != nil {
		return err
	}
	withFiles := rest.CopyConfig(cfg)
	if err := rest.LoadTLSFiles(withFiles); err != nil {
		return fmt.Errorf("certificates of the kubeconfig: %w", err)
	}
	expires := time.Unix(parseToken(token).Expires, 0)
	if certs, err := cert.ParseCertsPEM(withFiles.CertData); err == nil {
		expires = certs[0].NotAfter
	}
	hasOtherCredential := cfg.Username != "" || cfg.ExecProvider != nil || cfg.AuthProvider != nil
	if token == "" && len(withFiles.CertData) == 0 && !hasOtherCredential {
		return fmt.Errorf("there is no credential for the API server %s", apiclient.Redact(cfg.Host))
	}
	looksExpired := expires.Unix() != 0 && time.Now().After(expires)
	if !looksExpired {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	if !apierrors.IsUnauthorized(Reach(ctx, cfg)) {
		return nil
	}
	return fmt.Errorf("the credential for the API server %s expired at %s: renew it", apiclient.Redact(cfg.Host), expires.UTC().Format(time.RFC3339))
}
