// SPDX-License-Identifier: Apache-2.0

package ledger

import "slices"

// index has the entries by one of their properties, so that a request need not look at those of other pods.
type index[K comparable] map[K][]*Entry

func (x index[K]) add(k K, e *Entry) { x[k] = append(x[k], e) }

func (x index[K]) remove(k K, e *Entry) {
	x[k] = slices.DeleteFunc(x[k], func(other *Entry) bool { return other == e })
	if len(x[k]) == 0 {
		delete(x, k)
	}
}

// find returns copies of the entries under k that match.
func (x index[K]) find(k K, matches func(Entry) bool) (found []Entry) {
	for _, e := range x[k] {
		if matches(*e) {
			found = append(found, *e)
		}
	}
	return found
}
