// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"context"
	"fmt"
	"time"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// Editor applies and deletes the objects of one store.
type Editor interface {
	// Apply writes the objects. It returns a result for each object that it wrote, also with an error.
	Apply(ctx context.Context, objects []v1alpha1.Object, p *output.Progress) ([]Applied, error)
	// DryRunApply returns the results that Apply would have, or the reasons for which it would refuse. It writes nothing.
	DryRunApply(ctx context.Context, objects []v1alpha1.Object, p *output.Progress) ([]Applied, error)
	// Delete deletes objects, and waits at most timeout until a pool is gone. It returns the objects that it
	// deleted, also with an error.
	Delete(ctx context.Context, refs []store.Ref, timeout time.Duration, p *output.Progress) ([]store.Ref, error)
}

// EditorFor returns the editor of st. An embedded store is its own editor, because only it can begin its transactions.
func EditorFor(st store.Store) (Editor, error) {
	if c, isCluster := st.Cluster(); isCluster {
		return ClusterEditor{Cluster: c}, nil
	}
	editor, ok := st.(Editor)
	if !ok {
		return nil, fmt.Errorf("the datastore %s cannot apply or delete objects", st)
	}
	return editor, nil
}

// ClusterEditor is the Editor of a store on an API server. It writes each object by itself.
type ClusterEditor struct{ *store.Cluster }

func (c ClusterEditor) in(space string) ClusterEditor { return ClusterEditor{c.In(space)} }

func (c ClusterEditor) client() *ipam.Client {
	client, _ := c.Clients()
	return client
}
