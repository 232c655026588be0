// SPDX-License-Identifier: Apache-2.0

package host

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/bugreport"
	"github.com/allod/allod/agent/ctl/query"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore/kv"
)

// DescribeHost implements bugreport.HostCollector. It copies the objects as they are stored, also the unreadable ones.
func (Machine) DescribeHost(ctx context.Context, path string) []bugreport.Part {
	var objects strings.Builder
	err := embeddedStore{path: path}.openToRead().View(ctx, func(tx kv.Tx) error {
		for _, kind := range snapshot.Kinds {
			for _, raw := range tx.All(kind.Table) {
				fmt.Fprintf(&objects, "%s\n", raw)
			}
		}
		return nil
	})
	stored := []bugreport.Part{bugreport.NewPart("objects.jsonl", objects.String(), err)}
	return slices.Concat(stored, query.DescribeJournal(journal.OfStore(path)), query.DescribeNetwork())
}
