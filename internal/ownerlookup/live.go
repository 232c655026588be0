// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/util/cache"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
)

// Live implements gc.LiveLookup. Each question is one read of the API server. If the metadata of a
// pod is enough for the answer, only the metadata is read. Methods are safe for concurrent use.
type Live struct {
	cache *Cache
	gone  *cache.LRUExpireCache // the UIDs of pods that no longer hold an address
}

var _ gc.LiveLookup = (*Live)(nil)

// A deleted pod never comes back with the same UID, unless the API server is restored from a
// backup. So Live remembers such UIDs for a while.
const (
	goneKept = 4096
	goneFor  = 5 * time.Minute
)

// Live returns the live side of f. It takes from f the facts that the metadata of a pod lacks.
func (c *Cache) Live() *Live { return &Live{cache: c, gone: cache.NewLRUExpireCache(goneKept)} }

// Node implements gc.LiveLookup.
func (l *Live) Node(ctx context.Context, name string) (owner.Presence, error) {
	if name == "" {
		return owner.Unknown, errors.New("no node is recorded")
	}
	n, err := l.cache.server.readNode(ctx, name)
	switch {
	case err != nil:
		return owner.Unknown, err
	case n == nil:
		return owner.Absent, nil
	}
	return nodePresence(n), nil
}

// Owner implements gc.LiveLookup.
func (l *Live) Owner(ctx context.Context, h owner.Holder) (owner.Presence, error) {
	if !owner.IsPod(h.Type) {
		if k, ok := l.cache.Kinds[owner.KindOf(h.Type).Noun]; ok {
			return k.Live(ctx, h)
		}
		return owner.Unknown, fmt.Errorf("whether an owner of type %q lives is not known", h.Type)
	}
	if h.Namespace == "" || h.Pod == "" {
		return owner.Unknown, errors.New("no pod is recorded")
	}
	id, hasUID := parseUID(h.PodUID)
	if _, wasSeenGone := l.gone.Get(id); hasUID && wasSeenGone {
		return owner.Absent, nil
	}
	p, err := l.readPod(ctx, h)
	if err != nil {
		return owner.Unknown, err
	}
	is := podPresence(p, &h)
	if is == owner.Absent && hasUID {
		l.gone.Add(id, nil, goneFor)
	}
	return is, nil
}

// readPod reads the pod with the name of h from the API server. It returns nil if there is none. It reads only the
// metadata, unless the cache says that the pod reports other addresses than that of h.
func (l *Live) readPod(ctx context.Context, h owner.Holder) (*pod, error) {
	if l.cache.Owners(h)[0] == owner.Unreported { // only the status can show this
		whole, err := l.cache.server.readPod(ctx, h.Namespace, h.Pod)
		if whole == nil {
			return nil, err
		}
		p := podOf(whole)
		return &p, nil
	}
	m, err := l.cache.server.readPodMetadata(ctx, h.Namespace, h.Pod)
	if m == nil {
		return nil, err
	}
	p := podFromMetadata(m)
	// Metadata lacks the phase. But a pod that was finished once stays finished (case R10).
	if cached, isCached, _ := l.cache.pods.Get(keyOf(h.Namespace, h.Pod)); isCached && cached.uid == p.uid {
		p.finished = cached.finished
	}
	return &p, nil
}
