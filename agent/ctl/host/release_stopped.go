// SPDX-License-Identifier: Apache-2.0

package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/release"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/cni/containers"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/kv"
)

// StoppedRow is an allocated address in the output of "release --stopped".
type StoppedRow struct {
	view.AddressRow
	Result string `json:"result"` // "released", "in use" or "kept"
	Why    string `json:"why,omitempty"`
}

// StoppedList is the document that "release --stopped" writes as JSON or YAML.
type StoppedList struct {
	DryRun    bool         `json:"dryRun"`
	Addresses []StoppedRow `json:"addresses"`
}

// ReleaseStopped implements release.HostReleaser.
func (Machine) ReleaseStopped(cmd *cobra.Command, o release.StoppedOptions) error {
	b := embeddedStore{path: o.StorePath}
	store.Announce(cmd.ErrOrStderr(), b)
	if err := checkWholeHost(o.WholeHost); err != nil {
		return cli.NothingChanged(err)
	}
	s, decisions, err := b.releaseStopped(cmd.Context(), o.DryRun)
	if err != nil {
		return cli.NothingChanged(err)
	}
	list := StoppedList{DryRun: o.DryRun, Addresses: []StoppedRow{}}
	for _, f := range decisions {
		list.Addresses = append(list.Addresses, StoppedRow{f.row, f.result, f.why})
	}
	err = o.Output.Write(cmd.OutOrStdout(), list, func(w io.Writer) { writeDecisions(w, decisions, o.DryRun) })
	return errors.Join(err, cli.CheckComplete(s))
}

// releaseStopped releases the addresses of stopped containers in one transaction. Meanwhile nobody else
// reads or writes the store. So if a container starts again under the same ID, it either got its old
// address before and counts as running, or it asks for an address afterwards.
func (b embeddedStore) releaseStopped(ctx context.Context, rehearse bool) (s snapshot.Snapshot, decisions []decision, err error) {
	err = b.changeAddresses(ctx, rehearse, func(tx kv.Tx, clientOf func(string) *ipam.Client) error {
		s = snapshot.Read(tx)
		evidence, errUnseen := containers.Look(ctx, containerIDs(s))
		decisions = decideReleases(s, evidence)
		type blockKey struct {
			space string
			cidr  netip.Prefix
		}
		byBlock := map[blockKey][]gc.Leak{}
		for _, f := range decisions {
			if f.result == decisionRelease {
				key := blockKey{f.row.AddressSpace, f.Block}
				byBlock[key] = append(byBlock[key], f.Leak)
			}
		}
		if errUnseen != nil && len(byBlock) > 0 {
			return fmt.Errorf("whether a container still runs cannot be told: %w", errUnseen)
		}
		// No second look is needed, because nobody else can use the store during the transaction.
		for key, leaks := range byBlock { // one block at a time, because only one goroutine may use a transaction
			releaser := gc.Releaser{Client: clientOf(key.space), Force: true}
			for done, err := range releaser.Release(ctx, leaks) {
				if err != nil {
					return err
				}
				for _, f := range done {
					if f.Outcome != block.Released {
						return fmt.Errorf("release %s: %s", f.Addr, f.Outcome)
					}
				}
			}
		}
		return nil
	})
	return s, decisions, err
}

// writeDecisions writes a line for each address that is not in use, and a line with the counts.
func writeDecisions(w io.Writer, decisions []decision, rehearsed bool) {
	label := map[string]string{decisionRelease: "released", decisionKeep: "kept: "}
	if rehearsed {
		label[decisionRelease] = "would be released"
	}
	counts := map[string]int{}
	for _, f := range decisions {
		counts[f.result]++
		if f.result != decisionInUse {
			fmt.Fprintln(w, plaintext.Line(fmt.Sprintf("%s %s%s", release.DescribeAllocation(f.row.AddressSpace, f.Leak), label[f.result], f.why)))
		}
	}
	fmt.Fprintf(w, "%d %s, %d in use, %d kept\n", counts[decisionRelease], label[decisionRelease], counts[decisionInUse], counts[decisionKeep])
}
