// SPDX-License-Identifier: Apache-2.0

package history

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/cni/journal"
)

// Local is a store that has its journal on this host.
type Local interface {
	ReadJournal(addrs []netip.Addr) (journal.Extract, error)
}

// NewSearch returns a Search in the journals that belong to a store.
func NewSearch(st store.Store) Search {
	if c, isCluster := st.Cluster(); isCluster {
		nodes := &nodeJournals{cluster: c}
		return Search{ListNodes: nodes.list, Ask: nodes.ask}
	}
	return Search{Ask: func(_ context.Context, _ string, addrs []netip.Addr) (journal.Extract, error) {
		local, ok := st.(Local)
		if !ok {
			return journal.Extract{}, errors.New("this datastore has no journal")
		}
		return local.ReadJournal(addrs)
	}}
}

// nodeJournals reads the journals of a cluster through its node agents.
type nodeJournals struct{ cluster *store.Cluster }

func (n *nodeJournals) list(ctx context.Context) ([]string, error) {
	return agents.ListNodes(ctx, n.cluster)
}

func (n *nodeJournals) ask(ctx context.Context, node string, addrs []netip.Addr) (journal.Extract, error) {
	agent, found, err := agents.OnNode(ctx, n.cluster, node)
	if err != nil {
		return journal.Extract{}, err
	}
	if !found {
		return journal.Extract{}, fmt.Errorf("node %s has no agent pod, or does not exist; see: kubectl get pods -A -o wide -l app.kubernetes.io/name=allod", node)
	}
	args := []string{"history"}
	for _, a := range addrs {
		args = append(args, a.String())
	}
	text, err := agent.Ask(ctx, n.cluster, args...)
	if err != nil {
		return journal.Extract{}, err
	}
	var extract journal.Extract
	if err := json.Unmarshal(text, &extract); err != nil {
		return journal.Extract{}, fmt.Errorf("the agent on node %s sent an unreadable answer: %w", node, err)
	}
	return extract, nil
}
