// SPDX-License-Identifier: Apache-2.0

package kubestore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// Raw returns the text of every object of a kind, ordered by name, also of unreadable objects,
// which the tables leave out. The list is consistent. progress, unless nil, is called after
// each page with the number of objects so far.
func (s *Store) Raw(ctx context.Context, kind string, progress func(n int)) ([]json.RawMessage, error) {
	var items []json.RawMessage
	err := s.ScanRaw(ctx, kind, datastore.Query{}, func() { items = nil }, func(page []json.RawMessage) {
		items = append(items, page...)
		if progress != nil {
			progress(len(items))
		}
	})
	if err != nil {
		return nil, err
	}
	return items, nil
}

// ScanRaw is [Store.Raw] for the objects that q selects, without holding all of them: it calls visit with each
// page. See [datastore.Scan] for restart and for errors.
func (s *Store) ScanRaw(ctx context.Context, kind string, q datastore.Query, restart func(), visit func(page []json.RawMessage)) error {
	resource := v1alpha1.Resource(kind).Resource
	if resource == "" {
		return fmt.Errorf("list %s: no kind of %s", kind, v1alpha1.Group)
	}
	_, err := s.base.readPages(ctx, resource, v1alpha1.LabelSelector(plainKindOf(kind), q), q.MayBeStale, restart, func(page []json.RawMessage) error {
		visit(page)
		return nil
	})
	return translateCallError(verbList, kind, "", err)
}

// plainKindOf returns the kind of the default address space whose labels the objects of this kind have.
func plainKindOf(kind string) string {
	for _, plain := range []string{v1alpha1.KindBlock, v1alpha1.KindAffinity} {
		if v1alpha1.KindInSpace(plain) == kind {
			return plain
		}
	}
	return kind
}

var _ datastore.Scanner[netip.Prefix, block.Block] = (*table[netip.Prefix, block.Block])(nil)

// List implements datastore.Table.
func (t *table[K, V]) List(ctx context.Context, q datastore.Query) ([]datastore.Entry[K, V], error) {
	var out []datastore.Entry[K, V]
	if err := t.Scan(ctx, q, func() { out = nil }, func(e datastore.Entry[K, V]) { out = append(out, e) }); err != nil {
		return nil, err
	}
	slices.SortFunc(out, func(a, b datastore.Entry[K, V]) int { return t.codec.Compare(a.Key, b.Key) })
	return out, nil
}

// Scan implements datastore.Scanner. It holds the text of one page at a time.
func (t *table[K, V]) Scan(ctx context.Context, q datastore.Query, restart func(), visit func(datastore.Entry[K, V])) error {
	var unreadable []error
	forget := func() {
		unreadable = nil
		restart()
	}
	_, err := t.readPages(ctx, t.resource, t.selectorOf(q), q.MayBeStale, forget, func(page []json.RawMessage) error {
		for _, raw := range page {
			e, err := t.decodeEntry(raw)
			switch {
			case err == nil:
				visit(e)
			case t.lenient && !q.Strict:
				t.logUnreadable(ctx, err)
			default:
				unreadable = append(unreadable, err)
			}
		}
		return nil
	})
	switch n := len(unreadable); {
	case err != nil:
		return t.translateError(verbList, "", err)
	case n == 1:
		return unreadable[0]
	case n > 1:
		return fmt.Errorf("%w (and %d more that cannot be read)", unreadable[0], n-1)
	}
	return nil
}

// page is one page of a list, as far as we need it.
type page struct {
	metav1.TypeMeta
	Metadata metav1.ListMeta    `json:"metadata"`
	Items    *[]json.RawMessage `json:"items"`
}

// metadataList is the kind of a list that has only the metadata of its objects.
const metadataList = "PartialObjectMetadataList"

// decodePage reads one page. An answer that is not a complete list of our API version is an error,
// whatever its status code. Otherwise it would read as an empty list, and the caller would conclude that
// no object exists (INV-10).
func (b base) decodePage(raw []byte) (items []json.RawMessage, meta metav1.ListMeta, err error) {
	var p page
	if err := json.Unmarshal(raw, &p); err != nil {
		return nil, p.Metadata, fmt.Errorf("answer: %w", err)
	}
	isOfMetadata := b.listsMetadata && p.APIVersion == metav1.SchemeGroupVersion.String() && p.Kind == metadataList
	isOfObjects := p.APIVersion == v1alpha1.APIVersion && strings.HasSuffix(p.Kind, "List")
	if isOfMetadata && p.Items == nil { // the API server writes null for an empty list of this kind
		p.Items = &[]json.RawMessage{}
	}
	switch {
	case !isOfObjects && !isOfMetadata:
		return nil, p.Metadata, fmt.Errorf("answer: it is not a list of %s (apiVersion %.40q, kind %.40q); check the server's address", v1alpha1.APIVersion, p.APIVersion, p.Kind)
	case p.Items == nil || p.Metadata.ResourceVersion == "":
		return nil, p.Metadata, errors.New("answer: a list without items or resourceVersion; something between here and the API server has changed it")
	}
	for _, item := range *p.Items {
		if len(item) == 0 || item[0] != '{' {
			return nil, p.Metadata, errors.New("answer: an item of the list is not an object; something between here and the API server has changed it")
		}
	}
	return *p.Items, p.Metadata, nil
}

// consistentList is the value for the parameter stale of list that rules out the API server's cache.
const consistentList = false

// list returns every object that the selector selects, and the revision of the list. progress,
// unless nil, is called after each page with the number of objects so far.
func (b base) list(
	ctx context.Context, resource, selector string, stale bool, progress func(n int),
) (items []json.RawMessage, rev string, err error) {
	rev, err = b.readPages(ctx, resource, selector, stale, func() { items = nil }, func(page []json.RawMessage) error {
		items = append(items, page...)
		if progress != nil {
			progress(len(items))
		}
		return nil
	})
	if err != nil {
		return nil, "", err
	}
	return items, rev, nil
}

// readPages calls visit with each page of the objects that the selector selects, and returns the revision of
// the list, or the first error of visit. A stale list is one page of any size, because the API server's cache
// does not make pages. If the list has to start again, readPages calls restart first.
func (b base) readPages(
	ctx context.Context, resource, selector string, stale bool, restart func(), visit func(page []json.RawMessage) error,
) (rev string, err error) {
	limit := b.page // 0 asks for all objects in one page
	next := ""      // the continue token of the next page
	for {
		r := b.api.Get().Resource(resource)
		if b.listsMetadata {
			r = r.SetHeader("Accept", "application/json;as="+metadataList+";g=meta.k8s.io;v=v1,application/json")
		}
		if selector != "" {
			r = r.Param("labelSelector", selector)
		}
		switch {
		case stale:
			r = r.Param("resourceVersion", "0")
		case limit > 0:
			r = r.Param("limit", strconv.Itoa(limit))
			if next != "" {
				r = r.Param("continue", next)
			}
		}
		raw, err := doRequest(ctx, r)
		if apierrors.IsResourceExpired(err) && next != "" {
			// The revision of the pages was compacted. Start again, and read all objects in one page.
			restart()
			limit = 0
			next = ""
			continue
		}
		if err != nil {
			return "", err
		}
		items, meta, err := b.decodePage(raw)
		if err != nil {
			return "", err
		}
		if err := visit(items); err != nil {
			return "", err
		}
		next = meta.Continue
		if next == "" {
			return meta.ResourceVersion, nil
		}
	}
}
