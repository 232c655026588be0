// SPDX-License-Identifier: Apache-2.0

package record

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/allod/allod/internal/labels"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// Queries select by these labels. They are derived from the object and written together with
// it.
const (
	LabelPool  = Group + "/pool"
	LabelSpace = Group + "/space"
	LabelEmpty = Group + "/empty"
	LabelOwner = Group + "/owner"
	// LabelAddressSpace has the address space of a record. LabelSpace, in contrast, is about free addresses.
	LabelAddressSpace = Group + "/address-space"

	nodePrefix = "node." + Group + "/"
	podPrefix  = "pod." + Group + "/"

	// VMPrefix begins the labels of VMs.
	VMPrefix = "vm." + Group + "/"

	// annotationPool has the name of the pool if the name is no legal label.
	annotationPool = Group + "/pool"

	// AnnotationSucceeds is set on a pool that takes over from another pool, and has the UID of
	// the other pool. It is not a field of the spec, because it has no meaning after the other
	// pool was deleted.
	AnnotationSucceeds = Group + "/succeeds"

	// annotationFormerNames is written together with AnnotationSucceeds, and has a JSON list. A field of the status would
	// not outlast a rollback of the CRDs, or a restore by a backup tool.
	annotationFormerNames = Group + "/former-names"

	// annotationNamedBy is set on a pool and has the names of the networks that name the pool,
	// as a JSON list. It is not a field of the spec, because the networks write it, not the
	// operator who applies the pool.
	annotationNamedBy = Group + "/named-by"

	// AnnotationFence changes an object whose value is unchanged, because an API server writes
	// only changed objects. The next update removes the annotation.
	AnnotationFence = Group + "/fence"
)

// ownKeys are the labels and annotations that this version writes, except the labels of nodes, VMs and sticky addresses.
var ownKeys = []string{LabelPool, LabelSpace, LabelEmpty, LabelOwner, LabelAddressSpace, annotationPool, AnnotationSucceeds, annotationFormerNames, annotationNamedBy, AnnotationFence}

// NodeLabel returns a label key for a node. Each block with the node's affinity, or with an
// allocation of the node, has this label. The key has a hash of the node's name, because the
// name can be too long for a label key.
func NodeLabel(node string) string { return nodePrefix + hashString(node) }

// stickyLabel returns the label key of each block with an address of this sticky handle or VM.
func stickyLabel(h block.HandleID) string {
	if block.IsVMKey(h) {
		return VMPrefix + hashString(string(h))
	}
	return podPrefix + hashString(string(h))
}

// PoolLabel returns the value of LabelPool for a pool: its name, or a hash of its name if the
// name is too long for a label.
func PoolLabel(pool string) string {
	if labels.CheckValue(pool) == nil {
		return pool
	}
	return hashString(pool)
}

// OwnerLabel returns the value of LabelOwner for the node or virtual home of an affinity.
func OwnerLabel(o block.Affinity) string { return hashString(o.String()) }

// Own reports whether this version writes the label or annotation key. An update keeps all
// other labels and annotations, also those under our domain, because a newer version may select
// by them.
func Own(key string) bool {
	if slices.Contains(ownKeys, key) {
		return true
	}
	return strings.HasPrefix(key, nodePrefix) || strings.HasPrefix(key, podPrefix) || strings.HasPrefix(key, VMPrefix)
}

func blockLabels(l block.Labels) map[string]string {
	m := map[string]string{
		LabelSpace: string(l.Space),
		LabelEmpty: strconv.FormatBool(l.Empty),
	}
	if l.Pool != "" {
		m[LabelPool] = PoolLabel(l.Pool)
	}
	for _, n := range l.Nodes {
		m[NodeLabel(n)] = ""
	}
	for _, h := range l.Sticky {
		m[stickyLabel(h)] = ""
	}
	return m
}

// longPoolNameAnnotation returns the annotation with the pool's name if LabelPool can only hold a hash
// of it, and nil otherwise.
func longPoolNameAnnotation(pool string) map[string]string {
	if PoolLabel(pool) == pool {
		return nil
	}
	return map[string]string{annotationPool: pool}
}

// PoolName returns the name of the pool from labels and annotations, the reverse of PoolLabel.
func PoolName(labels, annotations map[string]string) string {
	if full := annotations[annotationPool]; full != "" && PoolLabel(full) == labels[LabelPool] {
		return full
	}
	return labels[LabelPool]
}

// requiredLabels returns the labels that an object must have to match q, apart from those of
// alternativeLabels. Each table uses only some fields of q; see [datastore.Query].
func requiredLabels(kind string, q datastore.Query) map[string]string {
	want := map[string]string{}
	if q.Pool != "" && (kind == KindBlock || kind == KindAffinity) {
		want[LabelPool] = PoolLabel(q.Pool)
	}
	if q.Node != "" && kind == KindBlock {
		want[NodeLabel(q.Node)] = ""
	}
	if q.Sticky != "" && kind == KindBlock {
		want[stickyLabel(q.Sticky)] = ""
	}
	if q.Empty && kind == KindBlock {
		want[LabelEmpty] = "true"
	}
	if !q.Owner.IsZero() && kind == KindAffinity {
		want[LabelOwner] = OwnerLabel(q.Owner)
	}
	return want
}

// alternativeLabels returns the labels for which q allows several values.
func alternativeLabels(kind string, q datastore.Query) map[string][]string {
	if kind != KindBlock || len(q.Space)+len(q.Pools) == 0 {
		return nil
	}
	values := map[string][]string{}
	for _, s := range q.Space {
		values[LabelSpace] = append(values[LabelSpace], string(s))
	}
	for _, name := range q.Pools {
		values[LabelPool] = append(values[LabelPool], PoolLabel(name))
	}
	return values
}

// Match reports whether q selects an object with these labels.
func Match(kind string, labels map[string]string, q datastore.Query) bool {
	for k, values := range alternativeLabels(kind, q) {
		if got, ok := labels[k]; !ok || !slices.Contains(values, got) {
			return false
		}
	}
	for k, v := range requiredLabels(kind, q) {
		if got, ok := labels[k]; !ok || got != v {
			return false
		}
	}
	return true
}

// LabelSelector returns q as a label selector of Kubernetes. It selects the same objects as
// Match. It is empty if q selects everything.
func LabelSelector(kind string, q datastore.Query) string {
	want := requiredLabels(kind, q)
	var terms []string
	for _, k := range slices.Sorted(maps.Keys(want)) {
		terms = append(terms, k+"="+want[k])
	}
	values := alternativeLabels(kind, q)
	for _, k := range slices.Sorted(maps.Keys(values)) {
		terms = append(terms, k+" in ("+strings.Join(values[k], ",")+")")
	}
	return strings.Join(terms, ",")
}

// Selects reports whether q restricts a list of this kind.
func Selects(kind string, q datastore.Query) bool {
	switch kind {
	case KindBlock:
		return q.Pool != "" || q.Node != "" || q.Sticky != "" || q.Empty || len(q.Space)+len(q.Pools) > 0
	case KindAffinity:
		return q.Pool != "" || !q.Owner.IsZero()
	}
	return false
}

// Adopt returns the labels or annotations for an update of an object: a copy of updated, and the keys of
// stored that other writers have set (see [Own]).
func Adopt(updated, stored map[string]string) map[string]string {
	out := maps.Clone(updated)
	for k, v := range stored {
		if Own(k) {
			continue
		}
		if out == nil {
			out = map[string]string{}
		}
		out[k] = v
	}
	return out
}
