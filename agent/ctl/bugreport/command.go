// SPDX-License-Identifier: Apache-2.0

// Package bugreport collects what is needed to investigate a bug into one archive. The archive is meant to be sent
// to strangers, so it must not contain a credential. Two measures see to that: the package reads no Secret,
// kubeconfig or key, and everything passes through redact.go on its way into the archive.
package bugreport

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/status"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
)

// The subcommands of "allod-agent query" that print a JSON list of Parts.
const (
	NetworkQuery = "network"
	JournalQuery = "journal"
)

// Part is a file that a node or a single host contributes.
type Part struct {
	Name string `json:"name"`
	Text string `json:"text,omitempty"`
	// Error says why Text is missing or incomplete.
	Error string `json:"error,omitempty"`
}

// NewPart returns the Part with this text. err is nil if the text is complete.
func NewPart(name, text string, err error) Part {
	if err != nil {
		return Part{Name: name, Text: text, Error: err.Error()}
	}
	return Part{Name: name, Text: text}
}

// HostCollector is the machine on which the command runs.
type HostCollector interface {
	// DescribeHost returns the objects and the journal of the embedded store in the file path, and the machine's
	// network.
	DescribeHost(ctx context.Context, path string) []Part
}

// homepage is the URL of the repository on GitHub. The linker sets it, if the build names a repository.
var homepage string

type options struct {
	ds        store.Opener
	host      HostCollector
	newRoot   func() *cobra.Command
	file      string
	namespace string
	nodes     []string
	maxNodes  int
}

// Command returns the command bugreport. newRoot returns a new root command with status and check below it.
func Command(program problem.Program, ds store.Opener, host HostCollector, newRoot func() *cobra.Command) *cobra.Command {
	o := &options{ds: ds, host: host, newRoot: newRoot}
	cmd := &cobra.Command{
		Use:   "bugreport",
		Short: "Collect versions, objects, Events, logs and routes into an archive",
		Long: `Write one archive with everything that is needed to investigate a bug: versions, the output
of status and check, Allod's objects and settings, Nodes, Events and logs, and the links,
routes and IP address history of some nodes. Unhealthy nodes are chosen first.

The archive has no Secret, kubeconfig or private key, and tokens and passwords in logs are
redacted. It does have the names and IP addresses of your nodes and pods. Nothing is uploaded.

Whatever cannot be collected is reported, and listed in missing.txt in the archive. The exit
code is 0 if the archive was written. Logs, settings and routes need the Role
allod-troubleshooter.`,
		Example: fmt.Sprintf(`  %[1]s bugreport
  %[1]s bugreport --node node1 --node node2 --file report.tar.gz`, program),
		Args: cli.NoArgs("select nodes with --node, and name the archive with --file"),
		RunE: func(cmd *cobra.Command, _ []string) error { return o.run(cmd) },
	}
	fs := cmd.Flags()
	fs.StringVarP(&o.file, "file", "f", "", "archive to create; it must not exist (default: allod-bugreport-TIME.tar.gz)")
	fs.StringSliceVar(&o.nodes, "node", nil, "collect logs and routes from this node only; may be repeated")
	fs.IntVar(&o.maxNodes, "max-nodes", 10, "without --node, collect logs and routes from at most this many nodes")
	fs.StringVarP(&o.namespace, "namespace", "n", "", "namespace of Allod's pods (default: that of the agent pods, else kube-system)")
	cmd.MarkFlagsMutuallyExclusive("node", "max-nodes")
	o.ds.Bind(cmd)
	return cmd
}

func (o *options) validate(cmd *cobra.Command) error {
	switch {
	case o.maxNodes < 0:
		return fmt.Errorf("--max-nodes is %d, but must be 0 or more", o.maxNodes)
	case o.file == "-":
		return errors.New("the archive cannot go to standard output; name a file with --file")
	case slices.Contains(o.nodes, ""), cmd.Flags().Changed("node") && len(o.nodes) == 0:
		return errors.New("--node is empty; name a node, or leave the flag out")
	}
	for _, flag := range []string{"node", "max-nodes", "namespace"} {
		if o.ds.Type != config.Kubernetes && cmd.Flags().Changed(flag) {
			return fmt.Errorf("--%s needs a cluster, but the datastore is the file %s; leave it out, or set --%s", flag, o.ds.Path, config.FlagKubeconfig)
		}
	}
	return nil
}

func (o *options) run(cmd *cobra.Command) error {
	if err := o.validate(cmd); err != nil {
		return config.UsageError{Err: err}
	}
	st, err := o.ds.Open(cmd)
	if err != nil {
		return err
	}
	ctx, now := cmd.Context(), time.Now().UTC()
	a, err := createArchive(o.file, now, output.NewProgress(cmd.ErrOrStderr()))
	if err != nil {
		return err
	}
	versions := fmt.Sprintf("Collected: %s\nClient: %s\nDatastore: %s\n", now.Format(time.RFC3339), cmd.Root().Version, st)
	if c, isCluster := st.Cluster(); isCluster {
		versions += o.collectCluster(ctx, a, c)
	} else {
		o.runCommands(ctx, a)
		a.addParts("host", o.host.DescribeHost(ctx, o.ds.Path))
	}
	a.addText("versions.txt", versions)
	if err := a.finish(ctx); err != nil {
		return err
	}
	return writeSummary(cmd.OutOrStdout(), a)
}

// collectCluster adds everything about a cluster, and returns the lines with its versions.
func (o *options) collectCluster(ctx context.Context, a *archive, c *store.Cluster) (versions string) {
	cl := &clusterCollector{Cluster: c, archive: a}
	server, err := cl.readServerVersion(ctx)
	if _, isUnreachable := errors.AsType[net.Error](err); isUnreachable {
		// Each further call would wait for its own timeout.
		a.noteMissing("everything about the cluster", c.Diagnose(err))
		return ""
	}
	a.noteMissing("the version of the API server", err)
	found := o.runCommands(ctx, a)
	return "API server: " + server + "\n" + cl.collect(ctx, o, found)
}

// runCommands adds the output of the commands that judge the health, and returns the findings of status.
func (o *options) runCommands(ctx context.Context, a *archive) []status.Finding {
	var report status.Report
	flags := []string{"--" + config.FlagDatastore, o.ds.Type, "--" + config.FlagDatastorePath, o.ds.Path}
	if o.ds.Type == config.Kubernetes {
		flags = []string{"--" + config.FlagDatastore, o.ds.Type, "--" + config.FlagKubeconfig, o.ds.Kubeconfig, "--" + config.FlagContext, o.ds.Context}
	}
	for _, c := range []struct{ file, line string }{{"status.json", "status -o json"}, {"check.txt", "check"}} {
		a.say("Running %s", c.line)
		var stdout, stderr bytes.Buffer
		root := o.newRoot()
		root.SetOut(&stdout)
		root.SetErr(&stderr)
		root.SetArgs(append(strings.Fields(c.line), flags...))
		if err := root.ExecuteContext(ctx); !errors.Is(err, cli.ErrProblems) {
			a.noteMissing(c.file, err)
		}
		a.addText(c.file, stdout.String())
		a.addText(c.file+".stderr", stderr.String())
		_ = json.Unmarshal(stdout.Bytes(), &report) // Only status prints JSON. Without it, no node is preferred.
	}
	return report.Findings
}

func describeRecipients(homepage string) string {
	if homepage == "" {
		return "Send it to the maintainers from whom you have Allod. Report a vulnerability only in private.\n"
	}
	return "Attach it to an issue:             " + homepage + "/issues/new/choose\n" +
		"Report a vulnerability in private: " + homepage + "/security/advisories/new\n"
}

func writeSummary(w io.Writer, a *archive) error {
	text := fmt.Sprintf("Wrote %s with %d files.\n", plaintext.Line(a.file.Name()), a.files)
	if len(a.missing) > 0 {
		text += "Some things could not be collected. missing.txt in the archive lists them.\n"
	}
	text += "It has the names and IP addresses of your nodes and pods, so look through it before you share it.\n" + describeRecipients(homepage)
	if _, err := io.WriteString(w, text); err != nil {
		return fmt.Errorf("write output: %w", err)
	}
	return nil
}
