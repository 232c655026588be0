// SPDX-License-Identifier: Apache-2.0

package kv

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/netip"
	"strconv"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/internal/record"
)

// head is the part of an object's metadata that queries and watches look at.
type head struct {
	UID             string            `json:"uid"`
	ResourceVersion string            `json:"resourceVersion"`
	Labels          map[string]string `json:"labels"`
}

// decodeHead reads only the metadata of an object. A query needs no more to skip the object, and the
// rest can be as large as a block.
func decodeHead(raw []byte) (head, error) {
	dec := json.NewDecoder(bytes.NewReader(raw))
	if t, err := dec.Token(); err != nil || t != json.Delim('{') {
		return head{}, fmt.Errorf("not a JSON object")
	}
	for dec.More() {
		key, err := dec.Token()
		if err != nil {
			return head{}, err
		}
		if key == "metadata" {
			var h head
			err := dec.Decode(&h)
			return h, err
		}
		var skipped json.RawMessage
		if err := dec.Decode(&skipped); err != nil {
			return head{}, err
		}
	}
	return head{}, fmt.Errorf("no metadata")
}

// decodeCIDR reads the CIDR of a block or an affinity and nothing else of its spec.
func decodeCIDR(raw []byte) (netip.Prefix, error) {
	var o struct {
		Spec struct {
			CIDR netip.Prefix `json:"cidr"`
		} `json:"spec"`
	}
	if err := json.Unmarshal(raw, &o); err != nil {
		return netip.Prefix{}, err
	}
	return o.Spec.CIDR, nil
}

// putObject writes o at the revision this transaction will commit.
func putObject(tx Tx, table, name string, o record.Object) error {
	o.Metadata().ResourceVersion = strconv.FormatUint(tx.Rev()+1, 10)
	if p, ok := o.(*record.Pool); ok {
		o = p.Marked()
	}
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false) // unknown fields stay byte for byte
	if err := enc.Encode(o); err != nil {
		return fmt.Errorf("encode %s %s: %w", table, name, err)
	}
	return tx.Put(table, name, bytes.TrimSuffix(b.Bytes(), []byte("\n")))
}

// inheritMetadata copies to o the metadata that an update does not change: identity, and the fields of
// other writers.
func inheritMetadata(o, old record.Object) {
	m, was := o.Metadata(), old.Metadata()
	m.UID, m.CreationTimestamp, m.Generation = was.UID, was.CreationTimestamp, was.Generation
	m.Labels, m.Annotations = record.Adopt(m.Labels, was.Labels), record.Adopt(m.Annotations, was.Annotations)
}

func revOf(o record.Object) datastore.Rev { return datastore.Rev(o.Metadata().ResourceVersion) }
