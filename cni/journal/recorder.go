// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// Recorder writes allocations, releases and refusals to a log and to a journal. It never fails. A nil Recorder
// records nothing.
type Recorder struct {
	journal Journal
	log     *slog.Logger
	// queue has the entries that Run has yet to append. It is nil if the caller appends them itself.
	queue chan Entry
	// lostSince is the time of the first entry that could not be queued or appended, or nil.
	lostSince atomic.Pointer[time.Time]
	isFailing atomic.Bool // the last append has failed, and a warning was logged
}

// NewRecorder returns a Recorder for a process that serves one request. It appends each entry at once.
func NewRecorder(j Journal, log *slog.Logger) *Recorder { return &Recorder{journal: j, log: log} }

// queueLength is the number of entries that can wait for a slow disk.
const queueLength = 1024

// NewQueuedRecorder returns a Recorder that never waits for the disk. [Recorder.Run] appends its entries.
func NewQueuedRecorder(j Journal, log *slog.Logger) *Recorder {
	return &Recorder{journal: j, log: log, queue: make(chan Entry, queueLength)}
}

// Run appends the queued entries until stop is closed and the queue is empty.
func (r *Recorder) Run(stop <-chan struct{}) {
	// This entry tells readers since when an idle node would have recorded changes.
	r.appendEntry(Entry{Time: time.Now().UTC(), Event: Started})
	for {
		select {
		case e := <-r.queue:
			r.appendEntry(e)
		case <-stop:
			for len(r.queue) > 0 {
				r.appendEntry(<-r.queue)
			}
			r.appendGap()
			return
		}
	}
}

// Changed records a change of an address. It is meant for [ipam.Options.Changed].
func (r *Recorder) Changed(ctx context.Context, c ipam.Change) { r.ChangedIn("")(ctx, c) }

// ChangedIn returns the function Changed for the addresses of an address space.
func (r *Recorder) ChangedIn(space string) func(context.Context, ipam.Change) {
	return func(ctx context.Context, c ipam.Change) {
		if e, ok := describeChange(c); ok {
			e.AddressSpace = space
			r.record(ctx, e)
		}
	}
}

// maxText limits, in characters, the texts of a refusal. Unlike those of an allocation, nothing has validated them.
const maxText = 1024

// Refused records that an ADD on a node has failed with err.
func (r *Recorder) Refused(ctx context.Context, node string, add agentapi.AddRequest, err error) {
	shorten := func(s string) string { return plaintext.Shorten(s, maxText) }
	cause, _ := problem.FindCause(err)
	if len(cause.Tag()) > maxText {
		cause = problem.Cause{Code: cause.Code}
	}
	r.record(WithCause(ctx, ByADD), Entry{
		Event: Refused, Error: shorten(err.Error()), Pool: shorten(strings.Join(add.ListPools(), ",")),
		AddressSpace: shorten(add.AddressSpace), Refusal: cause,
		Holder: Holder{
			Namespace: shorten(add.Pod.Namespace), Pod: shorten(add.Pod.Name), PodUID: shorten(add.Pod.UID), Node: node,
			ContainerID: shorten(add.ContainerID), IfName: shorten(add.IfName), Network: shorten(add.Network),
		},
	})
}

func (r *Recorder) record(ctx context.Context, e Entry) {
	if r == nil {
		return
	}
	e.Time = time.Now().UTC()
	e.Why = causeOf(ctx)
	r.log.LogAttrs(ctx, slog.LevelInfo, "IP "+string(e.Event), e.logAttrs()...)
	if r.queue == nil {
		r.appendEntry(e)
		return
	}
	select {
	case r.queue <- e:
	default:
		r.noteLoss(e)
	}
}

// logAttrs returns the attributes of the entry's log line, without the empty ones.
func (e Entry) logAttrs() []slog.Attr {
	var attrs []slog.Attr
	if e.Addr.IsValid() {
		attrs = append(attrs, slog.String("addr", e.Addr.String()))
	}
	if isSandbox := e.Pod != "" || e.ContainerID != ""; isSandbox && e.Type != block.VM && e.Type != block.Foreign {
		e.Owner = "" // The other attributes say the same.
	}
	for _, pair := range [...][2]string{
		{"pool", e.Pool},
		{"addressSpace", e.AddressSpace},
		{"owner", e.Owner},
		{"namespace", e.Namespace},
		{"pod", e.Pod},
		{"container", e.ContainerID},
		{"interface", e.IfName},
		{"network", e.Network},
		{"why", string(e.Why)},
		{"err", e.Error},
	} {
		if pair[1] != "" {
			attrs = append(attrs, slog.String(pair[0], pair[1]))
		}
	}
	return attrs
}

// noteLoss remembers that e is not in the journal. Losing a refusal leaves no gap in the owners of addresses.
func (r *Recorder) noteLoss(e Entry) {
	if e.Event != Refused {
		r.lostSince.CompareAndSwap(nil, &e.Time)
	}
}

// appendGap tells the journal about lost entries, if there are any.
func (r *Recorder) appendGap() {
	since := r.lostSince.Swap(nil)
	if since != nil && r.journal.Append(Entry{Time: time.Now().UTC(), Event: Gap, Since: *since}) != nil {
		r.lostSince.Store(since)
	}
}

// appendEntry appends e, and logs a warning when the journal begins to fail.
func (r *Recorder) appendEntry(e Entry) {
	r.appendGap()
	err := r.journal.Append(e)
	if err != nil {
		r.noteLoss(e)
	}
	wasFailing := r.isFailing.Swap(err != nil)
	if err != nil && !wasFailing {
		r.log.Warn("the history journal cannot be written, so \"who-has --at\" will have a gap; IPs are still allocated. Check that the disk is writable and not full",
			"dir", r.journal.Dir, "err", err)
	}
}
