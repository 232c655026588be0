// SPDX-License-Identifier: Apache-2.0

package store

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	_ "k8s.io/client-go/plugin/pkg/client/auth" // the auth-providers of a kubeconfig, as kubectl has them
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/internal/plaintext"
)

// loadRESTConfig finds the API server as kubectl does. It takes the first of these: the kubeconfig of
// the flag, the kubeconfigs in KUBECONFIG, the kubeconfig in the home directory, and the cluster
// of the pod that it runs in.
func loadRESTConfig(ds config.Datastore) (cfg *rest.Config, context string, err error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.WarnIfAllMissing = false
	where := "kubeconfig " + strings.Join(rules.Precedence, ", ")
	if ds.Kubeconfig != "" {
		where = "kubeconfig " + ds.Kubeconfig
		rules.ExplicitPath = ds.Kubeconfig
	}
	files, err := loadKubeconfigs(rules)
	if err != nil {
		return nil, "", fmt.Errorf("%s cannot be read: %w", where, err)
	}
	if ds.Kubeconfig == "" && ds.Context == "" && len(files.Clusters)+len(files.Contexts) == 0 {
		if cfg, err = rest.InClusterConfig(); err == nil {
			return cfg, "", nil
		}
		return nil, "", fmt.Errorf("no API server is known: kubeconfig %s names none, and this is no pod of a cluster; set --%s", describeKubeconfigs(rules.Precedence), config.FlagKubeconfig)
	}
	context = ds.Context
	if context == "" {
		context = files.CurrentContext
	}
	if err := validateContext(where, context, files); err != nil {
		return nil, "", err
	}
	cfg, err = clientcmd.NewNonInteractiveClientConfig(*files, context, &clientcmd.ConfigOverrides{}, rules).ClientConfig()
	if err != nil {
		return nil, "", fmt.Errorf("%s: context %s: %s", where, context, apiclient.Redact(err.Error()))
	}
	return cfg, context, nil
}

func isPipe(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode()&fs.ModeNamedPipe != 0
}

// loadKubeconfigs is rules.Load within the limit of an input.
func loadKubeconfigs(rules *clientcmd.ClientConfigLoadingRules) (*api.Config, error) {
	paths := rules.GetLoadingPrecedence()
	for _, path := range paths {
		if _, err := os.Stat(path); err != nil || (isPipe(path) && len(paths) > 1) { // Load reports the former, and must be the only reader of the latter
			continue
		}
		text, err := plaintext.ReadFile(path)
		if err != nil {
			return nil, err
		}
		if isPipe(path) {
			return clientcmd.Load(text)
		}
	}
	return rules.Load() // paths in a file are relative to it
}

// contextNamespace returns the namespace that kubectl would use: that of the context, else that of the pod
// in which this program runs, else "default".
func contextNamespace(ds config.Datastore) string {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.WarnIfAllMissing = false
	rules.ExplicitPath = ds.Kubeconfig
	if slices.ContainsFunc(rules.GetLoadingPrecedence(), isPipe) { // it has been read
		return "default"
	}
	overrides := &clientcmd.ConfigOverrides{CurrentContext: ds.Context}
	namespace, _, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, overrides).Namespace()
	if err != nil { // loadRESTConfig reports a faulty kubeconfig.
		return "default"
	}
	return namespace
}

// validateContext returns an error if a context is missing or incomplete.
func validateContext(where, context string, files *api.Config) error {
	has := "it has none"
	if len(files.Contexts) > 0 {
		has = "it has " + strings.Join(slices.Sorted(maps.Keys(files.Contexts)), ", ")
	}
	c, ok := files.Contexts[context]
	switch {
	case context == "":
		return fmt.Errorf("%s: no current-context is set; name one with --%s: %s", where, config.FlagContext, has)
	case !ok:
		return fmt.Errorf("%s: there is no context %q; %s", where, context, has)
	}
	if cluster, ok := files.Clusters[c.Cluster]; !ok || cluster.Server == "" {
		return fmt.Errorf("%s: context %s: there is no cluster %q with a server", where, context, c.Cluster)
	}
	if _, ok := files.AuthInfos[c.AuthInfo]; !ok && c.AuthInfo != "" {
		return fmt.Errorf("%s: context %s: there is no user %q", where, context, c.AuthInfo)
	}
	return nil
}

// describeKubeconfigs lists kubeconfigs, and marks the missing ones, which kubectl ignores.
func describeKubeconfigs(paths []string) string {
	out := make([]string, len(paths))
	for i, path := range paths {
		out[i] = path
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			out[i] += " (no such file)"
		}
	}
	return strings.Join(out, ", ")
}
