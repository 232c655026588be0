// SPDX-License-Identifier: Apache-2.0

//go:build linux

package onnode

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/agent/kube/auth"
	"github.com/allod/allod/agent/migrations/conflist"
	"github.com/allod/allod/agent/migrations/hostlocal"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/hostpaths"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/ipam/pool"
)

// Command returns "allod-agent migrate on-node". It takes the settings of the node agent, because its pod
// is a copy of the agent's.
func Command() *cobra.Command {
	var o config.NodeAgent
	cmd := &cobra.Command{
		Use:    "on-node HOST-ROOT REPORT-FILE TASK",
		Short:  "Do the part of a migration that needs this node (run by migrate, in a pod)",
		Hidden: true,
		Args:   cobra.ExactArgs(3),
		RunE: func(cmd *cobra.Command, args []string) error {
			out, err := os.Create(args[1]) // before the root changes
			if err != nil {
				return err
			}
			var t Task
			var r Report
			err = errors.Join(json.Unmarshal([]byte(args[2]), &t), o.Load(cmd))
			if err == nil {
				r, err = runInPod(cmd.Context(), o, args[0], t, cmd.OutOrStdout())
			}
			if err != nil {
				r = Report{Error: problem.KubectlPlugin.Word(err)}
			}
			_, errWrite := out.Write(r.Text())
			return errors.Join(err, errWrite, out.Close())
		},
	}
	o.AddFlags(cmd)
	return cmd
}

// runInPod connects to the API server, and then makes the host's root its own. So every path of a network
// configuration means the same as for the runtime.
func runInPod(ctx context.Context, o config.NodeAgent, root string, t Task, out io.Writer) (Report, error) {
	const agent = "allod-agent (migrate)"
	cfg, err := auth.InCluster(agent)
	if o.Kubeconfig != "" {
		cfg, err = auth.ReadKubeconfig(o.Kubeconfig, agent)
	}
	if err != nil {
		return Report{}, err
	}
	cfg.Wrap(apiclient.WithTimeouts)
	store, errStore := kubestore.New(cfg, kubestore.Options{Log: slog.New(slog.NewTextHandler(out, nil))})
	core, errCore := apiclient.Core(cfg)
	api, errAPI := apiclient.Dynamic(cfg)
	if err := errors.Join(errStore, errCore, errAPI); err != nil {
		return Report{}, err
	}
	node, err := core.Nodes().Get(ctx, o.Name, metav1.GetOptions{})
	if err != nil {
		return Report{}, fmt.Errorf("read the Node: %w", err)
	}
	if err := errors.Join(unix.Chroot(root), os.Chdir("/")); err != nil {
		return Report{}, fmt.Errorf("enter the host's files at %s: %w", root, err)
	}
	runtimes := sweep.Sweeper{Node: o.Name, OwnPod: o.PodUID}
	for _, socket := range o.CRISockets() {
		r, err := sweep.NewRuntime(t.hostPath(socket))
		if err != nil {
			return Report{}, err
		}
		defer r.Close()
		runtimes.Runtimes = append(runtimes.Runtimes, r)
	}
	client := ipam.New(store.Store(), ipam.Options{Clock: store})
	own := kube.OwnNodeOf(node)
	h := Runner{
		Node: pool.Node{Name: o.Name, Labels: own.Labels}, NodeUID: string(node.UID), Flannel: own.Flannel,
		Cluster: true, HasCRIO: install.IsCRIO(node.Status.NodeInfo.ContainerRuntimeVersion),
		ConfDir: t.hostPath(o.ConfDir), Lock: serve.HostLock{Path: t.hostPath(o.LockFile)},
		Settings: t.pluginSettings(o), ReadyFile: t.hostPath(o.Network.ReadyFile), Expect: migration.Records{API: api}.Expect,
		Allocations: func(ctx context.Context) ([]ipam.Allocation, error) { return client.HostAllocations(ctx, o.Name) },
		Change:      func(ctx context.Context, fn func(context.Context, *ipam.Client) error) error { return fn(ctx, client) },
		Owners:      func(ctx context.Context, f *hostlocal.NetworkFacts) error { return readOwners(ctx, &runtimes, core, f) },
		Did: func(text string) error {
			_, err := fmt.Fprintln(out, text)
			return err
		},
	}
	return h.Run(ctx, t)
}

// hostPath translates a path in the agent's container to the path on the host, by the longest matching mount.
func (t Task) hostPath(path string) string {
	best := ""
	for dir := range t.Mounts {
		if len(dir) > len(best) && strings.HasPrefix(path+"/", dir+"/") {
			best = dir
		}
	}
	if best == "" {
		return path
	}
	return filepath.Join(t.Mounts[best], path[len(best):])
}

// pluginSettings returns the keys of the ipam object for which the agent does not have the plugin's default.
func (t Task) pluginSettings(o config.NodeAgent) conflist.Object {
	settings := conflist.Object{"datastore": conflist.Object{"type": config.Kubernetes, "kubeconfig": t.hostPath(cmp.Or(o.DirectKubeconfig, hostpaths.DefaultKubeconfig))}}
	for _, s := range []struct{ key, path, standard string }{
		{"socket", o.Socket, hostpaths.DefaultSocket}, {"lockFile", o.LockFile, hostpaths.DefaultLockFile}, {"stateDir", o.StateDir, hostpaths.DefaultStateDir},
	} {
		if path := t.hostPath(s.path); path != s.standard {
			settings[s.key] = path
		}
	}
	return settings
}

// readOwners asks the container runtime, and then the API server.
func readOwners(ctx context.Context, runtimes *sweep.Sweeper, core coreclient.CoreV1Interface, f *hostlocal.NetworkFacts) error {
	if runtimes.Runtimes == nil || runtimes.OwnPod == "" {
		return errors.New("the migration must ask the container runtime which sandboxes exist; give the node agent the settings cri-socket and pod-uid of the manifests")
	}
	sandboxes, err := runtimes.Sandboxes(ctx)
	if err != nil {
		return fmt.Errorf("%w; set the node agent's cri-socket to the socket of the kubelet's runtime", err)
	}
	f.Sandboxes = make(map[string]hostlocal.Sandbox, len(sandboxes))
	for id, s := range sandboxes {
		f.Sandboxes[id] = hostlocal.Sandbox{Ready: s.Ready, Namespace: s.Namespace, Pod: s.Name, PodUID: s.PodUID}
	}
	pods, err := core.Pods("").List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + f.Node})
	if err != nil {
		return fmt.Errorf("list the node's pods: %w", err)
	}
	for i := range pods.Items {
		f.Pods = append(f.Pods, podOf(&pods.Items[i]))
	}
	return nil
}
