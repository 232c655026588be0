// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"context"
	"os"
	"time"

	"github.com/allod/allod/cni/agentapi"
)

// ErrUnread ends the context of an ADD if the reader of the answer is gone: the runtime
// gave up and killed the main plugin. The runtime's DEL may be complete already, so an
// address taken now would never be released.
var ErrUnread error = &agentapi.Error{
	Code: agentapi.CodeTryAgain, Msg: "the container runtime has given up this request, and no longer reads the answer",
}

type hangupKey struct{}

// Unread reports whether ctx belongs to an ADD whose reader is gone. The context itself ends
// a moment later. So before taking an address, call Unread while holding the host lock, which
// the runtime's DEL needs too.
func Unread(ctx context.Context) bool {
	hangup, ok := ctx.Value(hangupKey{}).(*os.File)
	if !ok {
		return false
	}
	conn, err := hangup.SyscallConn()
	if err != nil {
		return false
	}
	var isReaderGone bool
	if err := conn.Control(func(fd uintptr) { isReaderGone = hasEvent(fd) }); err != nil {
		return false // The poller is closed, so the ADD is over.
	}
	return isReaderGone
}

// watchAfter is the age of an ADD when a goroutine starts to watch for the end of its reader.
// Most ADDs are shorter, and the goroutine's thread would make them some percent slower.
const watchAfter = 20 * time.Millisecond

// cancelWhenUnread returns a context that ends with the cause ErrUnread if the reader of out is gone.
// It checks the reader once now, and starts to watch it after watchAfter. If out is neither a pipe nor
// a socket, it returns ctx. The caller must call stop at the end of the request.
func cancelWhenUnread(ctx context.Context, out *os.File) (_ context.Context, stop func()) {
	hangup, err := openHangupPoller(out)
	if err != nil {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancelCause(context.WithValue(ctx, hangupKey{}, hangup))
	if Unread(ctx) {
		cancel(ErrUnread)
	}
	done := make(chan struct{})
	watch := time.AfterFunc(watchAfter, func() {
		defer close(done)
		conn, err := hangup.SyscallConn()
		if err != nil {
			return
		}
		// Read blocks until the poller has an event. It fails if stop closes the poller first.
		if err := conn.Read(hasEvent); err == nil {
			cancel(ErrUnread)
		}
	})
	return ctx, func() {
		_ = hangup.Close() // ends the goroutine
		if !watch.Stop() {
			<-done
		}
		cancel(context.Canceled)
	}
}
