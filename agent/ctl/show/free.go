// SPDX-License-Identifier: Apache-2.0

package show

import (
	"errors"
	"fmt"
	"iter"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/addresses/poolstate"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/pool"
)

// maxRuns limits the rows of one pool. A gateway in each block cuts an IPv6 pool into more runs than could ever be printed.
const maxRuns = 10_000

// FreeList is the document of "show addresses --free" in JSON and YAML.
type FreeList struct {
	Free []FreeRun `json:"free"`
	// Truncated are the pools that have more runs than are listed.
	Truncated []string `json:"truncated,omitempty"`
}

// FreeRun is consecutive free addresses. Count is a decimal string, as in view.Usage.
type FreeRun struct {
	First        string `json:"first"`
	Last         string `json:"last"`
	Count        string `json:"count"`
	Pool         string `json:"pool"`
	Range        string `json:"range,omitempty"`
	AddressSpace string `json:"addressSpace,omitempty"`
}

func (r FreeRun) reference() string { return r.Pool + output.Prefixed("/", r.Range) }

// checkFreeFlags refuses what --free would ignore.
func (o *showOptions) checkFreeFlags() error {
	switch {
	case o.subject != subjectAddresses:
		return errors.New(`--free works only with "show addresses"`)
	case len(o.ips) > 0:
		return problem.Errorf(`--free takes no IP address; select a pool or a range with --pool, or ask about one IP with "%s"`, problem.OwnCommand("who-has"))
	case o.namespace != "" || o.node != "":
		return errors.New("a free IP belongs to no namespace or node; select a pool or a range with --pool")
	case o.format == formatNetBox:
		return errors.New("NetBox cannot import free IPs; use -o csv")
	}
	return nil
}

func (o *showOptions) listFree(cmd *cobra.Command, st store.Store, s snapshot.Snapshot) (listing, error) {
	var l listing
	list := FreeList{Free: []FreeRun{}}
	around, standings := view.NewSurroundings(cmd.Context(), st), snapshot.Standings(s.AllPools())
	onlyPool, onlyRange := pool.SplitReference(o.pool)
	for _, records := range s.Spaces() {
		space := poolstate.NewSpace(records)
		for i, p := range records.Pools {
			if onlyPool != "" && p.Name != onlyPool {
				continue
			}
			if standing := standings[p.Name]; !standing.Serves() {
				l.notes = append(l.notes, fmt.Sprintf("note: pool %s is left out, because it allocates no IPs (%s)", p.Name, standing.Status))
				continue
			}
			runs, isTruncated := listRuns(p, space.ListFree(i, onlyRange, around.FindNetworks))
			list.Free = append(list.Free, runs...)
			if isTruncated {
				list.Truncated = append(list.Truncated, p.Name)
				l.notes = append(l.notes, fmt.Sprintf("note: pool %s has more free IPs; only its first %d runs are listed", p.Name, maxRuns))
			}
		}
	}
	c := columns[FreeRun]{
		"FIRST": func(r FreeRun) string { return r.First },
		"LAST":  func(r FreeRun) string { return r.Last },
		"COUNT": func(r FreeRun) string { return formatCount(o.format, r.Count) },
		"POOL":  FreeRun.reference,
	}
	l.document, l.ifEmpty = list, "No free IPs found"+o.describeFilters()+"."
	l.grid = withSpaces(c.grid("FIRST LAST COUNT POOL", list.Free), o.format, list.Free, func(r FreeRun) string { return r.AddressSpace })
	return l, nil
}

// listRuns returns the rows of the free addresses of p.
func listRuns(p pool.Pool, free iter.Seq[poolstate.Run]) (runs []FreeRun, isTruncated bool) {
	for run := range free {
		if len(runs) == maxRuns {
			return runs, true
		}
		runs = append(runs, FreeRun{run.From().String(), run.To().String(), run.Size().String(), p.Name, run.Range, p.Spec.AddressSpace})
	}
	return runs, false
}
