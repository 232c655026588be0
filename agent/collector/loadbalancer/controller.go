// SPDX-License-Identifier: Apache-2.0

package loadbalancer

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math"
	"net/netip"
	"time"

	"golang.org/x/time/rate"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/clock"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
)

// ServiceClient has the Services. Its methods are safe for concurrent use.
type ServiceClient interface {
	// Services returns the Services for [plan.State]. It reads those of type LoadBalancer consistently.
	Services(ctx context.Context) ([]*plan.Service, error)
	// TakeChanges returns the changes since the last call of TakeChanges or Services. It makes no call.
	TakeChanges() plan.ServiceChanges
	// ServicesIn reads the LoadBalancer Service with this name consistently, or all of the namespace if name is "".
	ServicesIn(ctx context.Context, namespace, name string) ([]*plan.Service, error)
	// NamespaceLabels returns the labels of a namespace, or nil if it is unknown. They may be from a cache.
	NamespaceLabels(name string) map[string]string
	// WriteStatus returns datastore.ErrConflict if the Service has changed since it was read, or is gone.
	WriteStatus(ctx context.Context, s plan.Status) error
}

// Observer receives the results of a Controller. Its methods are called from several goroutines.
type Observer interface {
	Planned(p plan.Plan)
	// Failed is called after each pass that has failed.
	Failed()
	// Event tells the users of a Service about a new condition, or about a failed write.
	Event(ctx context.Context, s *plan.Service, c plan.Condition)
}

// Options configure a Controller. Only the channels may be nil.
type Options struct {
	plan.Settings
	Store datastore.Store
	// NewClient returns a client on the given store, which is Store with some tables wrapped.
	NewClient func(datastore.Store) *ipam.Client
	Clock     clock.PassiveClock // the same as in that client
	Client    ServiceClient
	// ServicesChanged and NamespacesChanged receive a value after a change.
	ServicesChanged, NamespacesChanged <-chan struct{}
	Observer                           Observer
	Log                                *slog.Logger
}

// Controller makes the passes. A full pass reads everything, and a partial pass decides only about what the
// watches have reported since. Two Controllers at the same time do no harm, because every write depends on the
// object that was read (INV-7, INV-8).
type Controller struct {
	Options
	watch   *storeWatch
	mirror  *mirror
	tracked datastore.Store // Store, with reads and writes that update the mirror
	client  *ipam.Client    // on tracked

	setbacks     setbacks
	released     plan.Released
	lastFullPass time.Time
}

// New returns a Controller. It makes no call.
func New(o Options) *Controller {
	c := &Controller{Options: o, watch: newStoreWatch(), mirror: &mirror{}, setbacks: setbacks{}}
	c.tracked = c.mirror.trackStore(o.Store)
	c.client = o.NewClient(c.tracked)
	return c
}

const (
	// Passes are rate-limited, so that each takes several changes together: after a burst of passBurst, one runs
	// every passEvery. Passes that list everything or write have the lower limit of costlyPassEvery, which also
	// bounds the load if another program keeps undoing our writes.
	passEvery, costlyPassEvery, passBurst = 100 * time.Millisecond, time.Second, 8
	// firstRetry and lastRetry bound the pause after a failed pass, unless something changes.
	firstRetry, lastRetry = time.Second, 30 * time.Second
	// resync is the longest time between two full passes.
	resync = 5 * time.Minute

	// maxPlanAge is how long a pass works on one plan. It then drops the remaining steps, so that a long plan
	// does not delay a new Service.
	maxPlanAge = time.Second
)

// Run makes a pass after each change, until ctx ends. It returns the cause, and writes nothing after that
// (case L10). The first pass waits until the blocks of [Controller.Tap] are watched.
func (c *Controller) Run(ctx context.Context) error {
	select {
	case <-c.watch.synced:
	case <-ctx.Done():
	}
	pace := rate.NewLimiter(rate.Every(passEvery), passBurst)
	costlyPace := rate.NewLimiter(rate.Every(costlyPassEvery), passBurst)
	initialBackoff := wait.Backoff{Duration: firstRetry, Factor: 2, Cap: lastRetry, Steps: math.MaxInt}
	retries := initialBackoff
	for pace.Wait(ctx) == nil {
		loop.Clear(c.watch.changed, c.ServicesChanged, c.NamespacesChanged) // the pass sees these changes
		p, err := c.PartialPass(ctx)
		needsFullPass := errors.Is(err, errOutdated)
		if (needsFullPass || len(p.Steps) > 0) && costlyPace.Wait(ctx) != nil {
			break
		}
		if needsFullPass {
			loop.Clear(c.watch.changed, c.ServicesChanged, c.NamespacesChanged)
			p, err = c.Pass(ctx)
		}
		switch {
		case ctx.Err() != nil: // pace.Wait ends the loop
		case err != nil:
			c.Observer.Failed()
			c.Log.WarnContext(ctx, "Services may lack addresses; the work is tried again", "err", err)
			c.waitForChange(ctx, p, retries.Step())
		case len(p.Steps) == 0: // after a plan with steps, the next pass follows without waiting for a change
			retries = initialBackoff
			c.waitForChange(ctx, p, time.Until(c.nextFullPass()))
		}
	}
	<-ctx.Done() // a limiter also fails shortly before a deadline
	return context.Cause(ctx)
}

// waitForChange blocks until a new pass may decide differently than plan p (case L16), or until limit has
// passed. Namespace labels and the end of a cooldown only matter while a Service waits for an address.
func (c *Controller) waitForChange(ctx context.Context, p plan.Plan, limit time.Duration) {
	var namespaces <-chan struct{}
	if p.Waiting {
		namespaces = c.NamespacesChanged
		if !p.NextChange.IsZero() {
			limit = min(limit, p.NextChange.Sub(c.Clock.Now()))
		}
	}
	select {
	case <-c.watch.changed:
	case <-c.ServicesChanged:
	case <-namespaces:
	case <-time.After(limit):
	case <-ctx.Done():
	}
}

// Pass makes a full pass: it reads, decides and writes once. If the Plan has steps, another pass is due. A write
// that has lost against another writer is no error, unless it loses again and again. Steps that fail do not stop
// the others (case D15). Passes are not safe for concurrent use.
func (c *Controller) Pass(ctx context.Context) (plan.Plan, error) {
	c.mirror.markOutdated()
	c.watch.selectBlocks(func(netip.Prefix) bool { return true }) // which of them matter is not known yet
	c.watch.takeChanges()                                         // the lists include them
	given, err := c.readSetup(ctx)
	if err != nil {
		return plan.Plan{}, err
	}
	state, err := c.readState(ctx, given)
	if err != nil {
		return plan.Plan{}, err
	}
	index, p := plan.NewIndex(state)
	c.mirror.index, c.mirror.setup = index, given
	c.watch.selectBlocks(index.Territory().Overlaps)
	c.released, c.lastFullPass = p.Released, time.Now() // the index keeps p.Released up to date
	c.setbacks.forgetUnplanned(p.Steps)
	return p, c.carryOut(ctx, p)
}

// PartialPass is [Controller.Pass] for what has changed since the last pass. If a full pass is needed instead,
// it writes nothing and returns errOutdated.
func (c *Controller) PartialPass(ctx context.Context) (plan.Plan, error) {
	p, err := c.planPartially(ctx)
	if err != nil {
		c.mirror.markOutdated()
		return plan.Plan{}, err
	}
	return p, c.carryOut(ctx, p)
}

// carryOut reports a plan, and writes as many of its steps as maxPlanAge allows.
func (c *Controller) carryOut(ctx context.Context, p plan.Plan) (err error) {
	c.Observer.Planned(p)
	began := time.Now()
	for i, steps := range c.setbacks.splitIntoChunks(p.Steps) {
		// The first chunk is always written, so that even a very slow process makes progress.
		isPlanTooOld := i > 0 && time.Since(began) > maxPlanAge
		if ctx.Err() != nil || isPlanTooOld {
			if c.setbacks.isFresh(steps[0]) {
				c.watch.changed.Notify() // the pause after a failure is not for steps that have not been tried
			}
			break
		}
		err = cmp.Or(err, c.writeSteps(ctx, steps))
	}
	return err
}
