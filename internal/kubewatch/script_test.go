// SPDX-License-Identifier: Apache-2.0

package kubewatch

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	apiwatch "k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
)

type object = metav1.PartialObjectMetadata

func thing(name, uid string) *object {
	return &object{ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID(uid)}}
}

// script is an API server whose objects a test changes. It streams lists if streams is set: not
// every version can.
type script struct {
	mu       sync.Mutex
	streams  bool
	short    bool                    // each WATCH ends after an event
	cut      bool                    // each stream ends within the list
	lateBy   time.Duration           // each WATCH ends this long after its time-out
	silent   chan struct{}           // if set, a WATCH is answered after the channel is closed
	refuses  func(verb string) error // nil: nothing is refused
	things   map[string]*object      // by name
	revision int
	history  []apiwatch.Event      // since revision 100
	watcher  *apiwatch.FakeWatcher // of the last WATCH; nil once it has ended
	calls    map[string]int        // by verb; "revision" counts LISTs of one object, "read" the lists of all objects that were sent
	asked    []metav1.ListOptions  // of the LISTs of all objects
}

func newScript(things ...*object) *script {
	s := &script{things: map[string]*object{}, revision: 100, calls: map[string]int{}}
	for _, o := range things {
		s.things[o.Name] = o
	}
	return s
}

func (s *script) refuse(f func(verb string) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refuses = f
}

// silence makes each WATCH wait, or ends the wait of all.
func (s *script) silence(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if on {
		s.silent = make(chan struct{})
	} else {
		close(s.silent)
		s.silent = nil
	}
}

// took returns the number of calls since the last call of took.
func (s *script) took() map[string]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	calls := s.calls
	s.calls = map[string]int{}
	return calls
}

func (s *script) answer(verb string) error {
	s.calls[verb]++
	if s.refuses == nil {
		return nil
	}
	return s.refuses(verb)
}

// change stores or deletes an object, and sends the event to the watch.
func (s *script) change(kind apiwatch.EventType, o *object) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.revision++
	o.ResourceVersion = strconv.Itoa(s.revision)
	s.things[o.Name] = o
	if kind == apiwatch.Deleted {
		delete(s.things, o.Name)
	}
	s.history = append(s.history, apiwatch.Event{Type: kind, Object: o})
	if s.watcher != nil {
		s.watcher.Action(kind, o)
	}
}

// unseen replaces all objects without an event.
func (s *script) unseen(revision int, things ...*object) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.revision, s.things = revision, newScript(things...).things
}

// end ends the WATCH, with an error if there is one.
func (s *script) end(err *apierrors.StatusError) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.watcher == nil:
	case err != nil:
		s.watcher.Error(&err.ErrStatus)
	default:
		s.watcher.Stop()
	}
	s.watcher = nil
}

// endAfter ends the last WATCH after d. The caller holds s.mu.
func (s *script) endAfter(d time.Duration) {
	watcher := s.watcher
	time.AfterFunc(d, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.watcher == watcher {
			s.watcher.Stop()
			s.watcher = nil
		}
	})
}

func (s *script) server() *cache.ListWatch {
	return &cache.ListWatch{ListWithContextFunc: s.list, WatchFuncWithContext: s.watch}
}

func (s *script) list(_ context.Context, o metav1.ListOptions) (runtime.Object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	verb := "list"
	if o.Limit == 1 {
		verb = "revision"
	} else {
		s.asked = append(s.asked, o)
	}
	if err := s.answer(verb); err != nil {
		return nil, err
	}
	if verb == "list" {
		s.calls["read"]++
	}
	l := &metav1.PartialObjectMetadataList{ListMeta: metav1.ListMeta{ResourceVersion: strconv.Itoa(s.revision)}}
	names := slices.Sorted(maps.Keys(s.things))
	from, _ := strconv.Atoi(o.Continue)
	to := len(names)
	if o.Limit > 0 {
		to = min(to, from+int(o.Limit))
	}
	for _, name := range names[from:to] {
		l.Items = append(l.Items, *s.things[name])
	}
	if to < len(names) {
		l.Continue = strconv.Itoa(to)
	}
	return l, nil
}

func (s *script) watch(ctx context.Context, o metav1.ListOptions) (apiwatch.Interface, error) {
	s.mu.Lock()
	silent := s.silent
	s.mu.Unlock()
	if silent != nil {
		select {
		case <-silent:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	listing := o.SendInitialEvents != nil
	if err := s.answer("watch"); err != nil {
		return nil, err
	}
	if listing && !s.streams {
		return nil, apierrors.NewInvalid(schema.GroupKind{Kind: "ListOptions"}, "", nil)
	}
	s.watcher = apiwatch.NewFakeWithChanSize(len(s.things)+len(s.history)+100, false)
	s.endAfter(timeoutOf(o) + s.lateBy)
	if from, _ := strconv.Atoi(o.ResourceVersion); !listing {
		for _, e := range s.history[min(len(s.history), max(0, from-100)):] {
			s.watcher.Action(e.Type, e.Object)
		}
	} else {
		s.calls["read"]++
		for _, p := range s.things {
			s.watcher.Add(p)
			if s.cut {
				s.watcher.Stop()
				return s.watcher, nil
			}
		}
		s.watcher.Action(apiwatch.Bookmark, &object{ObjectMeta: metav1.ObjectMeta{
			ResourceVersion: strconv.Itoa(s.revision), Annotations: map[string]string{metav1.InitialEventsAnnotationKey: "true"},
		}})
	}
	if s.short {
		o := thing("a", "1")
		o.ResourceVersion = "101"
		s.watcher.Modify(o)
		s.watcher.Stop()
	}
	return s.watcher, nil
}

// refused is the error of a server that is down. The port differs at every try.
func refused(string) error {
	return fmt.Errorf("dial tcp 127.0.0.1:%d: %w", time.Now().Unix()%60000, syscall.ECONNREFUSED)
}

var expired = apierrors.NewResourceExpired("too old resource version")

func forbidden(verbs ...string) func(string) error {
	return func(verb string) error {
		if !slices.Contains(verbs, verb) {
			return nil
		}
		return apierrors.NewForbidden(schema.GroupResource{Resource: "things"}, "", fmt.Errorf("it cannot %s things", verb))
	}
}
