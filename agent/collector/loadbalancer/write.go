// SPDX-License-Identifier: Apache-2.0

package loadbalancer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
)

// WriteFailed is the reason of the Event about a write that has failed.
const WriteFailed plan.Reason = "WriteFailed"

// workers is the number of intents or statuses that are written at the same time.
const workers = 8

// task is a step with its first failure. A status leaves the step when it is written.
type task struct {
	plan.Step
	err error
}

// writeSteps carries out steps in four stages: intents, bookings, statuses, releases. All steps finish a stage
// before the next one begins, so that they can share their block writes. A step that fails skips its later
// stages. writeSteps returns the first error that is more than a lost race.
func (c *Controller) writeSteps(ctx context.Context, steps []plan.Step) (err error) {
	var tasks []*task
	for _, s := range steps {
		tasks = append(tasks, &task{Step: s})
	}
	stages := []func(context.Context, []*task){inParallel(c.writeIntent), c.bookAddresses, inParallel(c.writeStatuses), c.releaseAddresses}
	for _, stage := range stages {
		stage(ctx, tasks)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		for _, t := range tasks {
			if t.err == nil {
				continue
			}
			if !errors.Is(t.err, errServiceChanged) { // the store may differ from the mirror
				c.mirror.markOutdated()
			}
			if isFailure := c.setbacks.recordSetback(t.Handle, t.err); !isFailure {
				continue
			}
			err = cmp.Or(err, t.err)
			for _, s := range t.Statuses {
				c.Observer.Event(ctx, s.Service, plan.Condition{Reason: WriteFailed, Message: t.err.Error() + "; Allod tries again"})
			}
		}
		tasks = slices.DeleteFunc(tasks, func(t *task) bool { return t.err != nil })
	}
	for _, t := range tasks {
		delete(c.setbacks, t.Handle)
	}
	return err
}

// inParallel returns a stage that calls write for each task.
func inParallel(write func(context.Context, *plan.Step) error) func(context.Context, []*task) {
	return func(ctx context.Context, tasks []*task) {
		var g errgroup.Group
		g.SetLimit(workers)
		for _, t := range tasks {
			g.Go(func() error {
				t.err = write(ctx, &t.Step)
				return nil
			})
		}
		_ = g.Wait() // the errors are in the tasks
	}
}

// writeIntent creates, updates or deletes the IPAMHandle in which the step's owner lists its addresses.
func (c *Controller) writeIntent(ctx context.Context, s *plan.Step) (err error) {
	switch intent := s.Intent; {
	case intent == nil: // the handle is up to date
	case intent.Rev == "": // the handle does not exist
		_, err = c.tracked.Handles.Create(ctx, intent.Key, intent.Value)
	case len(intent.Value.Addrs) == 0:
		err = c.tracked.Handles.Delete(ctx, *intent)
	default:
		_, err = c.tracked.Handles.Update(ctx, *intent)
	}
	if err != nil {
		return fmt.Errorf("write IPAMHandle %s: %w", s.Intent.Key, err)
	}
	return nil
}

// bookAddresses records the bookings of all tasks with one call, and gives each task its first error.
func (c *Controller) bookAddresses(ctx context.Context, tasks []*task) {
	var bookings []ipam.Booking
	var taskOf []*task // for each booking
	for _, t := range tasks {
		for _, b := range t.Bookings {
			bookings = append(bookings, b)
			taskOf = append(taskOf, t)
		}
	}
	if len(bookings) == 0 {
		return
	}
	for i, err := range c.client.BookVirtual(ctx, plan.Home, bookings) {
		taskOf[i].err = cmp.Or(taskOf[i].err, err)
	}
}

// writeStatuses writes the statuses of a step, and leaves those that failed in it. It goes on after an error,
// because one Service must not hold up its sharing group.
func (c *Controller) writeStatuses(ctx context.Context, step *plan.Step) error {
	var errs []error
	var unwritten []plan.Status
	for _, s := range step.Statuses {
		if err := c.writeStatus(ctx, s); err != nil {
			unwritten = append(unwritten, s)
			errs = append(errs, fmt.Errorf("write the status of Service %s: %w", s.Service, err))
		} else if s.Condition.Reason != "" && !s.Fence {
			c.Observer.Event(ctx, s.Service, s.Condition)
		}
	}
	step.Statuses = unwritten
	return errors.Join(errs...)
}

// errServiceChanged marks the conflict of a status. The watch will deliver the Service, so no full pass is needed.
var errServiceChanged = errors.New("the Service has changed")

// writeStatus writes one status. No partial pass decides about the Service again until the watch has delivered its
// next version, and with it every earlier change of any Service.
func (c *Controller) writeStatus(ctx context.Context, s plan.Status) error {
	err := c.Client.WriteStatus(ctx, s)
	isConflict := errors.Is(err, datastore.ErrConflict)
	c.mirror.update(func(x *plan.Index) bool {
		x.Await(s.Service, time.Now())
		return err == nil || isConflict
	})
	if isConflict {
		return fmt.Errorf("%w: %w", errServiceChanged, err)
	}
	return err
}

// releaseAddresses releases the addresses of all tasks with one call. A task gets the error only if one of
// its own releases has to be tried again.
func (c *Controller) releaseAddresses(ctx context.Context, tasks []*task) {
	var releases []ipam.Release
	for _, t := range tasks {
		for _, h := range t.Releases {
			releases = append(releases, h.Release())
		}
	}
	released, err := c.client.ReleaseIPs(ctx, releases)
	for _, t := range tasks {
		for _, h := range t.Releases {
			if slices.Contains(released.Retry, h.Release()) {
				t.err = err
			}
		}
	}
}
