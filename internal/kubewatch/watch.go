// SPDX-License-Identifier: Apache-2.0

package kubewatch

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/apimachinery/pkg/util/wait"
	apiwatch "k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/clock"
)

// retry is the delay before the next call after a fault. It is long because 5,000 nodes can have
// the same fault at the same time.
var retry = wait.Backoff{Duration: time.Second, Factor: 2, Jitter: 1, Steps: 5, Cap: 30 * time.Second}

const (
	retryReset  = 2 * time.Minute // a fault after this time without one counts as the first
	reopenEvery = time.Second     // the least time between two WATCHes: a server may end each one at once, or in the middle of its list
)

// Run keeps the objects in step with the API server until ctx ends. After a fault it tries again,
// with a longer delay each time, and logs the fault once. After Run has returned, changes are
// missing.
func (w *Objects[K, V]) Run(ctx context.Context) {
	defer w.markStale()
	calls := &calls[K, V]{Objects: w}
	r := calls.newReflector()
	// Not r.RunWithContext, which logs the same fault at every try.
	const immediate, sliding = true, true // the first try starts at once, and a delay starts when a try has ended
	_ = retry.DelayWithReset(clock.RealClock{}, retryReset).Until(ctx, immediate, sliding, func(ctx context.Context) (bool, error) {
		for {
			err := r.ListAndWatchWithContext(ctx)
			if w.source.Latest || errors.Is(err, errBehind) {
				r = calls.newReflector() // a new reflector does not ask for the last revision
			}
			w.markStale()
			calls.hasStreamed, calls.nextList = false, calls.nextList.AfterList(time.Now())
			if errors.Is(err, errListDue) {
				continue
			}
			if err != nil {
				w.recordFault(ctx, err)
			}
			return false, nil
		}
	})
}

// calls makes the LIST and WATCH calls of one reflector, one at a time.
type calls[K comparable, V any] struct {
	*Objects[K, V]
	hasStreamed bool      // this try has opened a streamed list
	streamErr   error     // the fault of the last streamed list
	opened      time.Time // start of the last WATCH
	due         time.Time // planned end of the last WATCH, or the end of the last LIST
	broken      bool      // the last WATCH failed or was interrupted, and no other has been opened since
	nextList    RelistDeadline
}

// errListDue ends the reflector's watch, so that it lists again. It is no fault.
var errListDue = errors.New("the watch was interrupted earlier, so all objects are listed again")

func (c *calls[K, V]) newReflector() *cache.Reflector {
	server := &cache.ListWatch{ListWithContextFunc: c.listAll, WatchFuncWithContext: c.openWatch}
	o := cache.ReflectorOptions{Name: c.source.Resource, TypeDescription: c.source.Resource, Backoff: &retry}
	return cache.NewReflectorWithOptions(server, nil, store[K, V]{c.Objects}, o)
}

// openWatch makes the WATCH calls of the reflector. The first WATCH begins with a list of all objects,
// the others continue where the last one ended.
func (c *calls[K, V]) openWatch(ctx context.Context, o metav1.ListOptions) (apiwatch.Interface, error) {
	select {
	case <-time.After(time.Until(c.opened.Add(reopenEvery))):
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if beginsWithList := o.SendInitialEvents != nil; beginsWithList {
		return c.streamList(ctx, o)
	}
	c.markStale() // a server may take its time to answer
	if c.nextList.HasPassed(time.Now()) {
		if c.streamErr != nil {
			c.opened = time.Now() // the server will refuse the stream again, which counts as a WATCH
		}
		return nil, errListDue
	}
	c.broken = c.broken || WasInterrupted(c.due, time.Now())
	stream, err := c.resumeWatch(ctx, o)
	if err == nil {
		return stream, nil
	}
	if isDown := !apierrors.IsTooManyRequests(err); isDown { // as in a restore, so the next list gets the shortest delay
		c.broken, c.nextList = true, RelistDeadline{}
	}
	c.recordFault(ctx, err) // the reflector may try again without returning the error
	return nil, err
}

// streamList opens a WATCH that begins with a list. After an error the reflector calls listAll.
func (c *calls[K, V]) streamList(ctx context.Context, o metav1.ListOptions) (stream apiwatch.Interface, err error) {
	if c.hasStreamed { // a proxy may cut each stream before a long list is complete
		return nil, errors.New("the streamed list was cut")
	}
	c.hasStreamed = true
	if stream, c.streamErr = c.callWatch(ctx, o); c.streamErr != nil {
		// The reflector must not recognize that the server is down: it would wait without a look at ctx.
		return nil, errors.New(c.streamErr.Error())
	}
	return stream, nil
}

// resumeWatch continues after the last WATCH. If that one broke, the server may have been restored meanwhile.
func (c *calls[K, V]) resumeWatch(ctx context.Context, o metav1.ListOptions) (apiwatch.Interface, error) {
	if c.broken {
		if err := c.checkNotRestored(ctx, o.ResourceVersion); err != nil {
			return nil, err
		}
		c.nextList = c.nextList.AfterInterruption(len(c.items), time.Now())
	}
	o.TimeoutSeconds = new(int64(c.nextList.Shorten(timeoutOf(o), time.Now()).Seconds()))
	return c.callWatch(ctx, o)
}

// callWatch makes one WATCH call, and records its start.
func (c *calls[K, V]) callWatch(ctx context.Context, o metav1.ListOptions) (apiwatch.Interface, error) {
	due := time.Now().Add(timeoutOf(o)) // so a call that was held up for long ends late
	stream, err := c.source.Server.WatchWithContext(ctx, o)
	if err != nil {
		return nil, err
	}
	c.opened, c.due, c.broken = time.Now(), due, false
	c.markWatching(o.SendInitialEvents != nil)
	return stream, nil
}

// timeoutOf returns the time-out that the reflector gives each WATCH.
func timeoutOf(o metav1.ListOptions) time.Duration {
	return time.Duration(*o.TimeoutSeconds) * time.Second
}

// errBehind is returned by checkNotRestored.
var errBehind = errors.New("the API server's revision has decreased: it may have been restored from a backup")

// checkNotRestored returns errBehind if the revision of the API server is lower than the last revision
// seen. A WATCH from that revision would send nothing until the server has reached it (case D11).
func (c *calls[K, V]) checkNotRestored(ctx context.Context, seen string) error {
	page, err := c.source.Server.ListWithContext(ctx, metav1.ListOptions{Limit: 1})
	if err != nil {
		return err
	}
	m, err := meta.ListAccessor(page)
	if err != nil {
		return err
	}
	if order, err := resourceversion.CompareResourceVersion(m.GetResourceVersion(), seen); err == nil && order < 0 {
		return fmt.Errorf("%w (revision %s, and %s before)", errBehind, m.GetResourceVersion(), seen)
	}
	return nil
}

// listAll makes the LIST calls of the reflector. They are for servers that cannot stream a list, or have cut it.
// After any other fault of the stream, listAll returns that fault without a call: an account that
// may list and not watch would read all objects again and again (case C6). Such an account gets
// one list, unless Latest is set.
func (c *calls[K, V]) listAll(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
	mayListOnce := c.items == nil && !c.source.Latest && apierrors.IsForbidden(c.streamErr)
	cannotStream := apierrors.IsInvalid(c.streamErr) // the server refuses the options of a streamed list
	mayList := c.streamErr == nil || mayListOnce || cannotStream
	if !mayList {
		return nil, c.streamErr
	}
	if c.source.Latest {
		o = metav1.ListOptions{Limit: PageSize}
	}
	const isForWatch = true
	all, err := c.list(ctx, o, isForWatch, func(int) {})
	c.due, c.broken = time.Now(), false
	return all, err
}
