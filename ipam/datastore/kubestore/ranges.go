// SPDX-License-Identifier: Apache-2.0

package kubestore

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// blockTable is the table of blocks.
type blockTable struct {
	*table[netip.Prefix, block.Block]
}

var _ datastore.RangeLister = blockTable{}

// ListRanges implements datastore.RangeLister with a list of metadata. The CRD makes sure that the name of a
// block is its CIDR.
func (t blockTable) ListRanges(ctx context.Context) ([]pool.Range, error) {
	var ranges []pool.Range
	b := t.base
	b.listsMetadata = true
	_, err := b.readPages(ctx, t.resource, t.spaceSelector, consistentList, func() { ranges = nil }, func(page []json.RawMessage) error {
		for _, raw := range page {
			r, err := t.decodeRange(raw)
			if err != nil {
				return &datastore.UnreadableError{Err: err}
			}
			ranges = append(ranges, r)
		}
		return nil
	})
	if err != nil {
		return nil, t.translateError(verbList, "", err)
	}
	return ranges, nil
}

// decodeRange returns the CIDR and the pool in the metadata of a block.
func (t blockTable) decodeRange(raw []byte) (pool.Range, error) {
	var o struct {
		Metadata struct {
			Name        string            `json:"name"`
			Labels      map[string]string `json:"labels"`
			Annotations map[string]string `json:"annotations"`
		} `json:"metadata"`
	}
	if err := json.Unmarshal(raw, &o); err != nil {
		return pool.Range{}, err
	}
	name := o.Metadata.Name
	inSpace := name[strings.LastIndex(name, ".")+1:]
	if last := strings.LastIndex(inSpace, "-"); last >= 0 {
		for _, separator := range []string{".", ":"} {
			cidr, err := netip.ParsePrefix(strings.ReplaceAll(inSpace[:last], "-", separator) + "/" + inSpace[last+1:])
			if err == nil && t.codec.Name(cidr) == name {
				return pool.Range{Pool: v1alpha1.PoolName(o.Metadata.Labels, o.Metadata.Annotations), CIDR: cidr}, nil
			}
		}
	}
	return pool.Range{}, fmt.Errorf("the name %q is not that of a CIDR", name)
}
