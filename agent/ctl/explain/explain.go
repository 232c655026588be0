// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/internal/problem"
)

// Command returns the command explain.
func Command(program problem.Program, ds store.Opener) *cobra.Command {
	var out output.Format
	var namespaceFlag string
	var isVerbose bool
	cmd := &cobra.Command{
		Use:   "explain pod|node|pool|service|vm NAME",
		Short: "Explain the IP addresses of a pod, node, pool, Service or VM, or why it has none",
		Long: `Explain the IP addresses of one object. The output starts with the result, followed by the
evidence and the next steps. --verbose adds all other details, which JSON and YAML always have.
explain changes nothing.

pod      Which IP addresses the pod has, and what may keep it from reaching others. For a pod
         without an IP, explain reads its Events, checks its node, and simulates the
         allocation with the network configuration that the node's agent has reported.
node     The node's agent, CNI configuration, pools, blocks, tunnel, probes and waiting pods.
pool     Whether the pool is active, its settings, how full it is, who uses it and who waits for it.
service  The Service's request, its IP addresses, its sharing group, and why it is pending.
vm       The IP addresses of a KubeVirt VM, and whether they survive a restart and a live migration.

Name the object as KIND NAME, KIND/NAME or KIND NAMESPACE/NAME. kubectl's short and plural kinds
work too. The default namespace is that of the current context.

On a single host, explain shows pools and the recorded IPs of containers. There a name without a
namespace matches containers in every namespace.`,
		Example: fmt.Sprintf(`  %[1]s explain pod web-0 -n shop
  %[1]s explain node node1
  %[1]s explain pool default-v4
  %[1]s explain svc/web
  %[1]s explain vm shop/db
  allod-agent explain pod web --datastore bolt`, program),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		t, err := parseArgs(args, namespaceFlag)
		if err != nil {
			return config.UsageError{Err: err}
		}
		st, err := ds.Open(cmd)
		if err != nil {
			return err
		}
		part, err := store.ReadPart(cmd.Context(), st, output.NewProgress(cmd.ErrOrStderr()))
		if err != nil {
			return err
		}
		if c, isCluster := st.Cluster(); isCluster {
			t.namespace = cmp.Or(t.namespace, c.Namespace)
		}
		doc, err := explainTarget(cmd.Context(), st, part, t, cli.ProgramOfOutput(cmd))
		// A failed read may have become a finding. An interrupted command must not print that as its result.
		if err := cmp.Or(err, cmd.Context().Err()); err != nil {
			return err
		}
		width := min(output.TerminalOf(cmd.OutOrStdout()).Width, output.DefaultWidth)
		writeText := func(w io.Writer) {
			doc.writeTo(page{w: w, width: width, program: program, isVerbose: isVerbose})
		}
		if err := out.Write(cmd.OutOrStdout(), doc, writeText); err != nil {
			return err
		}
		return cli.CheckComplete(part.Stored())
	}
	cmd.ValidArgsFunction = completeArgs(&ds, &namespaceFlag)
	cmd.Flags().StringVarP(&namespaceFlag, "namespace", "n", "", "namespace of the pod, Service or VM; default: that of the context")
	cmd.Flags().BoolVarP(&isVerbose, "verbose", "v", false, "also show the settings and details that do not support the result")
	ds.CompleteFlag(cmd, "namespace", store.NamespaceNames)
	out.AddFlag(cmd)
	ds.Bind(cmd)
	return cmd
}

// document is an explanation. It is encoded as JSON or YAML, or writes itself as text.
type document interface{ writeTo(page) }

// explainTarget adds the records that the explanation needs to part, and returns the explanation.
func explainTarget(ctx context.Context, st store.Store, part *store.Part, t target, program problem.Program) (document, error) {
	if c, isCluster := st.Cluster(); isCluster {
		c.Namespace = t.namespace // A tenant can read the pods only there.
	}
	switch t.kind {
	case kindPod:
		return explainPod(ctx, st, part, t.namespace, t.name, program)
	case kindNode:
		return explainNode(ctx, st, part, t.name, program)
	case kindService:
		return explainService(ctx, st, part, t.namespace, t.name, program)
	case kindVM:
		return explainVM(ctx, st, part, owners.VMName{Namespace: t.namespace, Name: t.name}, program)
	}
	return explainPool(ctx, st, part, t.name, program)
}
