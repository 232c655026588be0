// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"

	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/install"
)

// credential adds the files of direct mode's credential to sources.
func (r *run) credential(sources map[string]install.Source, cfg *rest.Config) error {
	t, err := kube.NewNodeToken(cfg, kube.Credential{
		Node: r.settings.Node, Account: r.settings.DirectAccount, Kubeconfig: r.options.Path(install.Kubeconfig),
	}, nil)
	if err != nil {
		return err
	}
	text, err := t.Kubeconfig()
	if err != nil {
		return err
	}
	sources[install.Token], sources[install.Kubeconfig] = token{t, r.settings.Kubeconfig == "", r.options.Warn}, install.Text(text)

	// With the standard directories the plugin and uninstall need no note, unless an earlier
	// installation has left one.
	kubeconfig := r.options.Path(install.Kubeconfig)
	isStandard := kubeconfig == plugin.DefaultKubeconfig && filepath.Clean(r.settings.BinDir) == config.DefaultBinDir
	if !isStandard || exists(r.options.Path(install.KubeconfigPath)) {
		sources[install.KubeconfigPath] = install.Public(kubeconfig + "\n")
	}
	return nil
}

func (r *run) cluster(agent string) (*rest.Config, error) {
	if path := r.settings.Kubeconfig; path != "" {
		return kube.Config(path, agent)
	}
	return kube.InCluster(agent)
}

// token is the install.Source of the node's token. If a token exists already, a failed renewal is
// only a warning: the agent starts after the installation and tries again. It must start also while
// the API server is away.
type token struct {
	*kube.NodeToken
	inPod bool // this process uses the API server's Service address
	warn  func(format string, args ...any)
}

// Same implements install.Source.
func (t token) Same(ctx context.Context, path string) (bool, error) {
	left, err := t.Fresh(ctx)
	if err != nil {
		return t.tolerate(path, err)
	}
	return left > 0, nil
}

// Write implements install.Source.
func (t token) Write(ctx context.Context, path string) error {
	err := t.Renew(ctx)
	if err != nil {
		_, err = t.tolerate(path, err)
	}
	return err
}

func (t token) tolerate(path string, err error) (bool, error) {
	if t.inPod {
		err = unreached(err)
	}
	if _, gone := os.Stat(path); gone != nil {
		return false, err
	}
	t.warn("%s is not renewed: %v", path, err)
	return true, nil
}

// unreached adds advice to the error of a pod that cannot connect to the API server.
func unreached(err error) error {
	call, ok := errors.AsType[*url.Error](err)
	if !ok {
		return err
	}
	if _, refused := errors.AsType[*net.OpError](call); !refused && !call.Timeout() {
		return err
	}
	return fmt.Errorf("%w; if the cluster has no kube-proxy, set KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT in the ConfigMaps of Allod (docs/install.md)", err)
}
