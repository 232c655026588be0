// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/convert"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// ApplyCommand returns the command apply.
func ApplyCommand(program problem.Program, ds store.Opener) *cobra.Command {
	var files []string
	var dryRun dryRunFlag
	var converts bool
	cmd := &cobra.Command{
		Use:   "apply -f FILE",
		Short: "Create or change pools, reservations and the configuration",
		Long: `Create or change the objects in the manifests: IPPool, IPReservation and
IPAMConfiguration of ipam.allod.io/v1alpha1, as YAML or JSON, also in lists as
kubectl prints them. A bolt datastore is created when it does not exist.

On one host apply also records the addresses of the pools that running containers have and
the datastore lacks, for example after the datastore was lost.

A reservation may name ranges and addresses beside CIDRs: 192.0.2.21-192.0.2.139 is
stored as the CIDRs that cover exactly this range.

With --convert, each IPAddressPool of MetalLB and each CiliumLoadBalancerIPPool becomes
a range with the same name. Ranges in one /24 (IPv6: /64) share an IPPool, which is named
after that subnet. If that IPPool exists, it keeps its other fields and the ranges that the
input does not name, and its cidr only grows. A warning names each field that is not
carried over.

Every object is read and checked first. When one is refused, nothing is changed.
If a write to Kubernetes fails anyway, apply reports what was written; apply the
same manifests again to complete it.

An object is replaced as a whole: a field that the manifest leaves out goes back to
its default. Objects that no manifest names stay as they are. Labels, annotations and
status in a manifest are ignored; those of the stored object stay. --dry-run lists
each field that would change, with its old and its new value. apply refuses to replace
MAC reservations by a list that shares neither a MAC address nor an IP with them,
or that lacks their namespaceSelector.

On Kubernetes apply also activates the pools, and updates the labels of the affected blocks.
It warns if a pool with IPs in use loses its tunnel, its NAT or its use for pods, and if a pool
contains addresses of nodes or Services. A pool that is being deleted comes back with its IPs.

The cidr of a pool can be widened if that overlaps no other pool, and narrowed if no IP
outside is in use. Its ranges can change at any time; no owner loses its IP.

The addressSpace cannot change. The blockSize cannot change while blocks of another
size exist, and the gateway cannot become an address that is in use. A pool that
overlaps an older pool, or blocks of another size, is stored but not active:
apply warns about it, the exit code is 0, and "check" reports a problem.`,
		Example: fmt.Sprintf(`  %[1]s apply -f pools.yaml
  %[1]s apply -f pools.yaml --dry-run
  %[1]s apply -f /etc/allod/manifests -f site.yaml
  %[1]s apply -f metallb-pools.yaml --convert
  kubectl get ippools.ipam.allod.io -o yaml | allod-agent apply --datastore bolt -f -`, program),
		Args: cli.NoArgs("apply takes its manifests with -f"),
		RunE: func(cmd *cobra.Command, _ []string) error { return runApply(cmd, ds, files, bool(dryRun), converts) },
	}
	cmd.Flags().StringArrayVarP(&files, "filename", "f", nil,
		"file or directory with manifests, - for standard input (repeatable, required)")
	cmd.Flags().Var(&dryRun, "dry-run", "check the objects and print the results, but change nothing; --dry-run=client and --dry-run=server do the same")
	cmd.Flags().Lookup("dry-run").NoOptDefVal = "true"
	cmd.Flags().BoolVar(&converts, "convert", false, "make IPPools of the address pools of MetalLB and Cilium")
	ds.Bind(cmd)
	return cmd
}

// dryRunFlag is a boolean flag that also accepts the values of kubectl's --dry-run.
type dryRunFlag bool

// String implements pflag.Value.
func (f *dryRunFlag) String() string { return strconv.FormatBool(bool(*f)) }

// Type implements pflag.Value.
func (f *dryRunFlag) Type() string { return "bool" }

// Set implements pflag.Value.
func (f *dryRunFlag) Set(s string) error {
	switch s {
	case "true", "client", "server":
		*f = true
	case "false", "none":
		*f = false
	default:
		return errors.New("want client, server or none, or no value")
	}
	return nil
}

func runApply(cmd *cobra.Command, ds store.Opener, files []string, dryRun, converts bool) error {
	if err := validateSources(files); err != nil {
		return config.UsageError{Err: err}
	}
	ctx := cmd.Context()
	var converter convert.Converter
	foreign := convert.Refuse
	if converts {
		foreign = converter.Read
	}
	objects, err := readInterruptibly(ctx, func() ([]v1alpha1.Object, error) {
		return readManifests(files, cmd.InOrStdin(), cmd.ErrOrStderr(), foreign, converter.Pools)
	})
	if err != nil {
		return cli.NothingChanged(err)
	}
	st, err := ds.OpenToChange(cmd)
	if err != nil {
		return err
	}
	if converts {
		if objects, err = mergeWithStored(ctx, st, &converter, objects, output.NewProgress(cmd.ErrOrStderr())); err != nil {
			return cli.NothingChanged(err)
		}
	}
	for _, note := range converter.Notes {
		fmt.Fprintln(cmd.ErrOrStderr(), "note:", note)
	}
	for _, warning := range converter.Warnings {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", warning)
	}
	warnOfLabels(cmd.ErrOrStderr(), objects)
	editor, err := EditorFor(st)
	if err != nil {
		return err
	}
	apply := editor.Apply
	if dryRun {
		apply = editor.DryRunApply
	}
	done, err := apply(ctx, objects, output.NewProgress(cmd.ErrOrStderr()))
	return errors.Join(reportApplied(cmd.OutOrStdout(), cmd.ErrOrStderr(), cli.Program(cmd), done, dryRun), err)
}

// mergeWithStored returns the objects, with converted pools that take nothing from the stored ones.
func mergeWithStored(ctx context.Context, st store.Store, converter *convert.Converter, objects []v1alpha1.Object, p *output.Progress) ([]v1alpha1.Object, error) {
	s, err := st.Snapshot(ctx, p)
	p.Clear()
	_, isCluster := st.Cluster()
	if isNewStore := !isCluster && errors.Is(err, fs.ErrNotExist); err != nil && !isNewStore { // apply creates the store
		return nil, err
	}
	return converter.MergeWithStored(objects, s.AllPools())
}

// toolDomains are the domains of the annotations that kubectl and Allod add by themselves.
var toolDomains = []string{"kubectl.kubernetes.io", v1alpha1.Group}

// warnOfLabels warns about objects with labels or annotations: apply does not store them. It ignores
// the annotations of toolDomains.
func warnOfLabels(w io.Writer, objects []v1alpha1.Object) {
	for _, o := range objects {
		m, ok := o.(metav1.Object)
		if !ok {
			continue
		}
		ignored := slices.Collect(maps.Keys(m.GetLabels()))
		for name := range m.GetAnnotations() {
			domain, _, _ := strings.Cut(name, "/")
			if !slices.Contains(toolDomains, domain) {
				ignored = append(ignored, name)
			}
		}
		if len(ignored) > 0 {
			slices.Sort(ignored)
			fmt.Fprintf(w, "warning: %s: labels and annotations are not stored: %s\n", store.RefOf(o), strings.Join(ignored, ", "))
		}
	}
}

// readInterruptibly returns the result of read, or the error of ctx if ctx ends first: a terminal or a
// pipe may never send anything. read then goes on until the process ends.
func readInterruptibly[T any](ctx context.Context, read func() (T, error)) (T, error) {
	type result struct {
		v   T
		err error
	}
	done := make(chan result, 1)
	go func() {
		v, err := read()
		done <- result{v, err}
	}()
	select {
	case r := <-done:
		return r.v, r.err
	case <-ctx.Done():
		var none T
		return none, context.Cause(ctx)
	}
}

// validateSources checks the values of -f: there is at least one, none is empty, and standard input is named at
// most once.
func validateSources(files []string) error {
	stdin := 0
	for _, f := range files {
		switch f {
		case "":
			return fmt.Errorf("-f: empty; want a file, a directory or -")
		case "-":
			stdin++
		}
	}
	switch {
	case len(files) == 0:
		return fmt.Errorf("-f FILE is required")
	case stdin > 1:
		return fmt.Errorf("-f -: standard input can be read only once")
	}
	return nil
}

// reportApplied prints the result for each object, the warnings and the notes. It lists the changed fields in a dry
// run, and for a pool whose CIDR or ranges have changed.
func reportApplied(out, errOut io.Writer, program problem.Program, done []Applied, dryRun bool) error {
	var lines, warnings strings.Builder
	for _, a := range done {
		fmt.Fprintf(&lines, "%s %s%s\n", a.Ref, a.Result, output.DryRunMark(dryRun))
		if dryRun || a.HasNewAddresses {
			for _, change := range a.Changes {
				fmt.Fprintf(&lines, "  %s\n", change)
			}
		}
		if a.Warning != "" {
			fmt.Fprintf(&warnings, "warning: %s %s\n", a.Ref, a.Warning)
		}
		for _, risk := range a.Risks {
			fmt.Fprintf(&warnings, "warning: %s %s\n", a.Ref, risk)
		}
		for _, note := range a.Notes {
			fmt.Fprintf(&warnings, "note: %s %s\n", a.Ref, note.For(program))
		}
	}
	if _, err := io.WriteString(out, lines.String()); err != nil {
		return fmt.Errorf("write output (what was applied stays): %w", err)
	}
	_, _ = io.WriteString(errOut, warnings.String()) // an error could not be printed either
	return nil
}
