// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/vmipam"
)

// Store is the datastore of a command: the embedded store of one host, or the API server of a cluster.
// Snapshot, Change and Clients are for one address space, which is the default one after Open.
type Store interface {
	// InSpace returns the same store for another address space.
	InSpace(name string) Store
	// String names the store, for people.
	String() string
	// Identity names the store in a report of check, so that release can refuse the report of another store.
	Identity(ctx context.Context) string
	// Snapshot reads everything and changes nothing (INV-12). The result leads to the other address spaces.
	Snapshot(ctx context.Context, p *output.Progress) (snapshot.Snapshot, error)
	// Change runs fn with a client of the store. With rehearse the changes are not stored.
	Change(ctx context.Context, rehearse bool, fn func(context.Context, *ipam.Client) error) error
	// Clients returns clients that store each change at once.
	Clients() (*ipam.Client, *vmipam.Client)
	// Diagnose adds the likely cause to an error of the connection. It returns other errors, and nil, as they are.
	Diagnose(err error) error
	// Cluster returns the cluster around the store, which has the pods, nodes and Services. It returns false
	// for an embedded store.
	Cluster() (*Cluster, bool)
}

// ErrNoEmbeddedStore is the error of kubectl-allod for anything that needs the embedded store.
var ErrNoEmbeddedStore error = config.UsageError{Err: errors.New("this program works only with a Kubernetes cluster, but a flag or an ALLOD_DATASTORE variable " +
	"selects the bolt datastore of a single host; run allod-agent on that host instead")}

// Opener opens the store that the flags of a command name. Each command has its own copy, because the
// copy holds the values of the flags.
type Opener struct {
	config.Datastore
	// OpenEmbedded returns the embedded store in the file path. It is passed in because that store needs Linux.
	// It is nil in kubectl-allod.
	OpenEmbedded func(path string) Store
}

// Bind adds the datastore flags to cmd, and loads their values before cmd runs. cmd.RunE must be set.
func (o *Opener) Bind(cmd *cobra.Command) {
	o.AddFlags(cmd)
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := o.Load(cmd); err != nil {
			return config.UsageError{Err: err}
		}
		return run(cmd, args)
	}
}

// Open returns the store. It does not connect, so a store that does not work fails at its first use.
func (o *Opener) Open(cmd *cobra.Command) (Store, error) {
	if o.Type == config.Kubernetes {
		return OpenCluster(o.Datastore, cmd.ErrOrStderr())
	}
	if o.OpenEmbedded == nil {
		return nil, ErrNoEmbeddedStore
	}
	return o.OpenEmbedded(o.Path), nil
}

// OpenToChange opens the store and prints its name, so that the operator sees what is about to change.
func (o *Opener) OpenToChange(cmd *cobra.Command) (Store, error) {
	st, err := o.Open(cmd)
	if err != nil {
		return nil, err
	}
	Announce(cmd.ErrOrStderr(), st)
	return st, nil
}

// heapGrowthPercent is the default of GOGC for a command that holds a whole cluster.
const heapGrowthPercent = 10

// ReadCompact is Store.Snapshot for a command that only reports. It keeps the blocks of a cluster compact, see
// snapshot.Snapshot.Compact, and makes this process collect its garbage earlier.
func ReadCompact(ctx context.Context, st Store, p *output.Progress) (snapshot.Snapshot, error) {
	c, isCluster := st.Cluster()
	if !isCluster {
		return st.Snapshot(ctx, p)
	}
	config.LimitHeapGrowth(heapGrowthPercent)
	return c.readKinds(ctx, snapshot.Kinds, p, (*snapshot.Snapshot).Compact)
}

// Read opens the store and reads it with ReadCompact. In the snapshot all addresses are free whose
// cooldown is over.
func (o *Opener) Read(cmd *cobra.Command) (Store, snapshot.Snapshot, error) {
	st, err := o.Open(cmd)
	if err != nil {
		return nil, snapshot.Snapshot{}, err
	}
	p := output.NewProgress(cmd.ErrOrStderr())
	s, err := ReadCompact(cmd.Context(), st, p)
	p.Clear()
	return st, s.AsOf(s.At), err
}

// Announce names the store before a change.
func Announce(w io.Writer, s Store) { fmt.Fprintf(w, "datastore: %s\n", s) }
