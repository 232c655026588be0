// SPDX-License-Identifier: Apache-2.0

package record

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/allod/allod/ipam/pool"
)

// A program ignores the fields of a spec that it does not know, and could then hand out addresses that they
// exclude. In an embedded store a pool therefore names its features behind its CIDR, after this text.
const featureMark = " needs a newer Allod, with the features "

// Marked returns the form of o for an embedded store.
func (o *Pool) Marked() *Pool {
	var features []string
	if spec, err := o.Spec.parse(); err == nil {
		for _, f := range spec.Features() {
			features = append(features, string(f))
		}
	}
	if len(features) == 0 {
		return o
	}
	marked := *o
	marked.Spec.CIDR += featureMark + strings.Join(features, ",")
	return &marked
}

// DecodePool reads a pool of an embedded store.
func DecodePool(raw []byte) (*Pool, pool.Pool, error) {
	var o Pool
	if err := json.Unmarshal(raw, &o); err != nil {
		return nil, pool.Pool{}, err
	}
	cidr, features, isMarked := strings.Cut(o.Spec.CIDR, featureMark)
	o.Spec.CIDR = cidr
	p, err := o.Pool()
	if !isMarked {
		return &o, p, err
	}
	for name := range strings.SplitSeq(features, ",") {
		if f := pool.Feature(name); !slices.Contains(p.Features, f) {
			p.Features = append(p.Features, f)
		}
	}
	return &o, p, err
}
