// SPDX-License-Identifier: Apache-2.0

package store

import (
	"bytes"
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
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// Selection names objects of one of Allod's kinds. The API server selects them by all fields that are set.
type Selection struct {
	Kind   string
	Name   string
	Labels string // a label selector
	// Sample, unless 0, asks for only so many of the objects.
	Sample int
}

// searchPage is the number of objects in one page. A full block of 256 addresses has 85 kB.
const searchPage = 250

// Search calls visit with the JSON of each selected object, which is valid only during the call. It decodes
// nothing, so a caller that looks for a text with [HasWord] can pass over thousands of objects quickly. If the
// API server has forgotten the revision of the first page, the search begins again and repeats objects.
//
// A search by name is a LIST too, so it needs no other permission.
func (c *Cluster) Search(ctx context.Context, of Selection, visit func(object []byte) error) error {
	resource := v1alpha1.Resource(of.Kind).Resource
	var page bytes.Buffer
	limit, next := searchPage, ""
	if of.Sample > 0 {
		limit = of.Sample
	}
	for {
		r := c.api.Get().Resource(resource).Param("limit", strconv.Itoa(limit))
		if of.Kind == v1alpha1.KindBlock || of.Kind == v1alpha1.KindSpaceBlock {
			r = r.SetHeader("Accept-Encoding", "identity") // Blocks are full of random IDs, on which gzip is slow.
		}
		if of.Name != "" {
			r = r.Param("fieldSelector", fields.OneTermEqualSelector(metav1.ObjectNameField, of.Name).String())
		}
		if of.Labels != "" {
			r = r.Param("labelSelector", of.Labels)
		}
		if next != "" {
			r = r.Param("continue", next)
		}
		err := readAnswer(ctx, r, &page)
		if apierrors.IsResourceExpired(err) && next != "" {
			limit, next = 0, "" // one page cannot expire
			continue
		}
		if err != nil {
			return fmt.Errorf("list %s: %w", resource, kubewatch.AdvisedIn(v1alpha1.Group, err, "the verb list on "+resource))
		}
		var objects [][]byte
		if objects, next, err = splitPage(page.Bytes()); err != nil {
			return fmt.Errorf("list %s: %w; check the server's address", resource, err)
		}
		for _, o := range objects {
			if err := visit(o); err != nil {
				return err
			}
		}
		if next == "" || of.Sample > 0 {
			return nil
		}
	}
}

// readAnswer replaces the content of into by the answer to r.
func readAnswer(ctx context.Context, r *rest.Request, into *bytes.Buffer) error {
	body, err := r.Stream(ctx)
	if err != nil {
		return err
	}
	defer body.Close()
	into.Reset()
	_, err = into.ReadFrom(body)
	return err
}

var errNoList = errors.New("the answer is not a complete list of " + v1alpha1.APIVersion)

// splitPage returns the objects of one page of a list, and the token for the next page. It only follows strings
// and brackets, which is ten times as fast as package json. Anything but a complete list is an error, because
// the caller concludes from a list that objects do not exist (INV-10).
func splitPage(page []byte) (objects [][]byte, next string, err error) {
	var envelope []byte // the page with an empty object in the place of each item
	depth, copied, start := 0, 0, -1
	isInList := false
	for i := 0; i < len(page); i++ {
		switch page[i] {
		case '"':
			i = findStringEnd(page, i)
		case '[', '{':
			depth++
			if depth == 2 {
				isInList = page[i] == '['
			}
			if depth == 3 && isInList {
				start = i
			}
		case ']', '}':
			if depth == 3 && isInList {
				objects = append(objects, page[start:i+1])
				envelope = append(append(envelope, page[copied:start]...), page[start], page[i])
				copied = i + 1
			}
			depth--
		}
	}
	var list struct {
		metav1.TypeMeta
		Metadata metav1.ListMeta `json:"metadata"`
		Items    *[]struct{}     `json:"items"`
	}
	if err := json.Unmarshal(append(envelope, page[copied:]...), &list); err != nil {
		return nil, "", fmt.Errorf("%w: %w", errNoList, err)
	}
	isOurList := list.APIVersion == v1alpha1.APIVersion && strings.HasSuffix(list.Kind, "List")
	isComplete := list.Metadata.ResourceVersion != "" && list.Items != nil && len(*list.Items) == len(objects)
	if !isOurList || !isComplete {
		return nil, "", errNoList
	}
	return objects, list.Metadata.Continue, nil
}

// findStringEnd returns the index of the quote that ends the JSON string at start, or len(text).
func findStringEnd(text []byte, start int) int {
	for i := start + 1; ; i++ {
		n := bytes.IndexByte(text[i:], '"')
		if n < 0 {
			return len(text)
		}
		i += n
		backslashes := 0
		for text[i-1-backslashes] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return i
		}
	}
}

// findName is [kubestore.NameOf]. It skips the spec if the metadata comes first, as it does from an API server.
func findName(object []byte) string {
	head, _, _ := bytes.Cut(object, []byte(`,"spec":{`))
	if name := kubestore.NameOf(slices.Concat(head, []byte("}"))); name != "" {
		return name
	}
	return kubestore.NameOf(object)
}

// mayOverlap reports whether the JSON of a block or affinity may have a CIDR that overlaps cidr. Any may if cidr is zero.
func mayOverlap(object []byte, cidr netip.Prefix) bool {
	key := []byte(`"cidr":"`)
	_, rest, _ := bytes.Cut(object, key)
	text, rest, _ := bytes.Cut(rest, []byte(`"`))
	own, err := netip.ParsePrefix(string(text))
	return err != nil || !cidr.IsValid() || own.Overlaps(cidr) || bytes.Contains(rest, key)
}

// HasWord reports whether one of the words may be in the JSON of an object, as a whole value or as the end of one
// of its parts: "web-1" is not in "web-10". A word that JSON or the line of a slot would escape may be in any object.
func HasWord(object []byte, words ...string) bool {
	isEscaped := func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"\<>&%`, r) }
	for _, word := range words {
		if word == "" || strings.ContainsFunc(word, isEscaped) {
			return true
		}
		text := []byte(word)
		for _, rest, found := bytes.Cut(object, text); found; _, rest, found = bytes.Cut(rest, text) {
			if len(rest) == 0 || strings.IndexByte(` ",/`, rest[0]) >= 0 {
				return true
			}
		}
	}
	return false
}
