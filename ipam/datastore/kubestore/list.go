// SPDX-License-Identifier: Apache-2.0

package kubestore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// Raw returns the text of every object of a kind, ordered by name, also of unreadable objects,
// which the tables leave out. The list is consistent. progress, unless nil, is called after
// each page with the number of objects so far.
func (s *Store) Raw(ctx context.Context, kind string, progress func(n int)) ([]json.RawMessage, error) {
	resource := v1alpha1.Resource(kind).Resource
	if resource == "" {
		return nil, fmt.Errorf("list %s: no kind of %s", kind, v1alpha1.Group)
	}
	items, _, err := s.base.list(ctx, resource, "", consistentList, progress)
	if err != nil {
		return nil, translateCallError(verbList, kind, "", err)
	}
	return items, nil
}

// page is one page of a list, as far as we need it.
type page struct {
	metav1.TypeMeta
	Metadata metav1.ListMeta    `json:"metadata"`
	Items    *[]json.RawMessage `json:"items"`
}

// decodePage reads one page. An answer that is not a complete list of our API version is an error,
// whatever its status code. Otherwise it would read as an empty list, and the caller would conclude that
// no object exists (INV-10).
func decodePage(raw []byte) (items []json.RawMessage, meta metav1.ListMeta, err error) {
	var p page
	if err := json.Unmarshal(raw, &p); err != nil {
		return nil, p.Metadata, fmt.Errorf("answer: %w", err)
	}
	switch {
	case p.APIVersion != v1alpha1.APIVersion || !strings.HasSuffix(p.Kind, "List"):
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

// list returns every object that the selector selects, and the revision of the list. A stale
// list is one call of any size, because the API server's cache does not make pages. progress,
// unless nil, is called after each page with the number of objects so far.
func (b base) list(
	ctx context.Context, resource, selector string, stale bool, progress func(n int),
) (items []json.RawMessage, rev string, err error) {
	limit := b.page // 0 asks for all objects in one page
	next := ""      // the continue token of the next page
	for {
		r := b.api.Get().Resource(resource)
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
			items = nil
			limit = 0
			next = ""
			continue
		}
		if err != nil {
			return nil, "", err
		}
		more, meta, err := decodePage(raw)
		if err != nil {
			return nil, "", err
		}
		items = append(items, more...)
		if progress != nil {
			progress(len(items))
		}
		next = meta.Continue
		if next == "" {
			return items, meta.ResourceVersion, nil
		}
	}
}
