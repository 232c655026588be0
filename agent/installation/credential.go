// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path/filepath"

	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/kube/auth"
	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/hostpaths"
)

// addCredential adds to sources the token and the kubeconfig with which the plugin reaches the API server in
// direct mode.
func (r *run) addCredential(sources map[string]install.Source, cfg *rest.Config) error {
	t, err := auth.NewNodeToken(cfg, auth.Credential{
		Node: r.settings.Node, Account: r.settings.DirectAccount, Kubeconfig: r.options.Path(install.Kubeconfig),
	}, nil)
	if err != nil {
		return err
	}
	text, err := t.Kubeconfig()
	if err != nil {
		return err
	}
	sources[install.Token] = tokenSource{NodeToken: t, inPod: r.settings.Kubeconfig == "", warn: r.options.Warn}
	sources[install.Kubeconfig] = install.Text(text)

	// The file KubeconfigPath tells the plugin and uninstall where the kubeconfig is. The standard
	// directories do not need it, but a file from an earlier installation must be kept up to date.
	kubeconfig := r.options.Path(install.Kubeconfig)
	isStandard := kubeconfig == hostpaths.DefaultKubeconfig && filepath.Clean(r.settings.BinDir) == config.DefaultBinDir
	if !isStandard || exists(r.options.Path(install.KubeconfigPath)) {
		sources[install.KubeconfigPath] = install.Public(kubeconfig + "\n")
	}
	return nil
}

func (r *run) loadRESTConfig(userAgent string) (*rest.Config, error) {
	if path := r.settings.Kubeconfig; path != "" {
		return auth.ReadKubeconfig(path, userAgent)
	}
	return auth.InCluster(userAgent)
}

// tokenSource is the install.Source of the node's token. If a token exists already, a failed renewal
// is only a warning, because the agent must start even while the API server is unreachable. The agent
// then tries the renewal again.
type tokenSource struct {
	*auth.NodeToken
	inPod bool // this process uses the API server's Service address
	warn  func(format string, args ...any)
}

// Same implements install.Source. It reports whether the token needs no renewal yet. If that cannot be
// checked, an existing token is kept.
func (t tokenSource) Same(ctx context.Context, path string) (bool, error) {
	left, err := t.Fresh(ctx)
	if err != nil {
		err = t.tolerateIfTokenExists(path, err)
		return err == nil, err
	}
	return left > 0, nil
}

// Write implements install.Source.
func (t tokenSource) Write(ctx context.Context, path string) error {
	if err := t.Renew(ctx); err != nil {
		return t.tolerateIfTokenExists(path, err)
	}
	return nil
}

// tolerateIfTokenExists turns err into a warning if there is a token at path. Otherwise it returns the error.
func (t tokenSource) tolerateIfTokenExists(path string, err error) error {
	if t.inPod {
		err = addConnectionAdvice(err)
	}
	if !exists(path) {
		return err
	}
	t.warn("%s is not renewed: %v", path, err)
	return nil
}

// addConnectionAdvice adds advice to the error of a pod that cannot connect to the API server.
func addConnectionAdvice(err error) error {
	call, ok := errors.AsType[*url.Error](err)
	if !ok {
		return err
	}
	_, isNetworkError := errors.AsType[*net.OpError](call)
	if !isNetworkError && !call.Timeout() {
		return err
	}
	return fmt.Errorf("%w; if the cluster has no kube-proxy, set KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT in the ConfigMaps of Allod (docs/install.md)", err)
}
