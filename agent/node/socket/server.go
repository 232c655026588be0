// SPDX-License-Identifier: Apache-2.0

//go:build linux

package socket

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"mime"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/allod/allod/cni/agentapi"
)

const (
	// readTimeout limits the time for reading a request. The plugin sends a request in one
	// piece. The Backend limits the time for serving a request.
	readTimeout = 10 * time.Second
	// maxHeader is in bytes, and many times the size of the plugin's headers.
	maxHeader = 16 << 10
	// drainTimeout limits the time of running requests after the end of Serve's context.
	drainTimeout = 20 * time.Second
)

// Handler serves b, with one path for each verb. A request's context ends if the caller closes
// the connection. Responses other than 200 carry an Error.
func Handler(b agentapi.Backend) http.Handler {
	mux := http.NewServeMux()
	registerVerb(mux, agentapi.PathAdd, b.Add)
	registerVerb(mux, agentapi.PathCheck, func(ctx context.Context, r agentapi.CheckRequest) (agentapi.EmptyMessage, error) {
		return agentapi.EmptyMessage{}, b.Check(ctx, r)
	})
	registerVerb(mux, agentapi.PathDel, func(ctx context.Context, r agentapi.DelRequest) (agentapi.DelReply, error) {
		err := b.Del(ctx, r)
		if agentapi.HandoverOf(err) != nil {
			return agentapi.DelReply{Queued: agentapi.AsError(err)}, nil
		}
		return agentapi.DelReply{}, err
	})
	registerVerb(mux, agentapi.PathGC, func(ctx context.Context, r agentapi.GCRequest) (agentapi.EmptyMessage, error) {
		return agentapi.EmptyMessage{}, b.GC(ctx, r)
	})
	registerVerb(mux, agentapi.PathStatus, func(ctx context.Context, _ agentapi.EmptyMessage) (agentapi.EmptyMessage, error) {
		return agentapi.EmptyMessage{}, b.Status(ctx)
	})
	return mux
}

// Serve serves b on l, a unix socket from Listen. It stops when ctx ends, when Accept fails, or
// when the socket's file is removed. Then it waits for running requests, and closes l. The
// error is nil if ctx ended and all requests finished. Only root and the user of this process
// may call.
func Serve(ctx context.Context, l net.Listener, b agentapi.Backend, log *slog.Logger) error {
	return ServeHandler(ctx, l, Handler(b), log)
}

type acceptedAtKey struct{}

// AcceptedAt returns the time at which the connection of a request was accepted. Each request has its own
// connection, so these times have the order in which the callers connected. Requests may be served in another order.
func AcceptedAt(ctx context.Context) time.Time {
	at, _ := ctx.Value(acceptedAtKey{}).(time.Time)
	return at
}

// ServeHandler is Serve for another protocol.
func ServeHandler(ctx context.Context, l net.Listener, h http.Handler, log *slog.Logger) error {
	own, ok := l.(*listener)
	if !ok { // l is not from Listen, so there is no file to watch.
		return serveUntil(ctx, limitCallers(l, maxConns, log), h, log)
	}
	ctx, end := context.WithCancel(ctx)
	var (
		watching sync.WaitGroup
		removed  error
	)
	watching.Go(func() {
		defer end()
		removed = own.watchFile(ctx)
	})
	err := serveUntil(ctx, limitCallers(l, maxConns, log), h, log)
	end()
	watching.Wait()
	return errors.Join(removed, err)
}

// serveUntil serves until ctx ends or Accept fails. Running requests then get drainTimeout to finish.
func serveUntil(ctx context.Context, l net.Listener, h http.Handler, log *slog.Logger) error {
	running := context.WithoutCancel(ctx) // running requests may finish after the end of ctx
	srv := &http.Server{
		Handler:        h,
		ReadTimeout:    readTimeout,
		MaxHeaderBytes: maxHeader,
		ErrorLog:       slog.NewLogLogger(log.Handler(), slog.LevelWarn),
		BaseContext:    func(net.Listener) context.Context { return running },
		ConnContext: func(ctx context.Context, _ net.Conn) context.Context {
			return context.WithValue(ctx, acceptedAtKey{}, time.Now())
		},
	}
	srv.SetKeepAlivesEnabled(false) // an idle connection would occupy a slot
	stop := context.AfterFunc(ctx, func() { _ = l.Close() })
	err := srv.Serve(l)
	if stop() { // ctx has not ended, so Serve has failed by itself.
		err = fmt.Errorf("serve %s: %w", l.Addr(), err)
	} else {
		err = nil // ctx has ended and closed the listener, which is no failure.
	}
	limit, cancel := context.WithTimeout(running, drainTimeout)
	defer cancel()
	if late := srv.Shutdown(limit); late != nil {
		_ = srv.Close() // ends the running requests
		return errors.Join(err, fmt.Errorf("requests in flight at %s: %w", l.Addr(), late))
	}
	return err
}

// registerVerb adds a handler that decodes and validates a request, passes it to serve, and writes the
// reply or the error.
func registerVerb[Q agentapi.Request, R any](mux *http.ServeMux, path string, serve func(context.Context, Q) (R, error)) {
	mux.HandleFunc(path, func(w http.ResponseWriter, httpRequest *http.Request) {
		var decoded Q
		if status, err := readRequest(w, httpRequest, &decoded); err != nil {
			writeResponse(w, status, &agentapi.Error{Code: agentapi.CodeUndecodable, Msg: "request " + path, Details: err.Error()})
			return
		}
		if err := agentapi.Validate(decoded); err != nil {
			writeResponse(w, http.StatusBadRequest, &agentapi.Error{Code: agentapi.CodeUndecodable, Msg: "request " + path, Details: err.Error()})
			return
		}
		reply, err := serve(httpRequest.Context(), decoded)
		if err != nil {
			writeResponse(w, http.StatusUnprocessableEntity, agentapi.AsError(err))
			return
		}
		writeResponse(w, http.StatusOK, reply)
	})
}

// readRequest decodes the body of r into q. With an error it returns the HTTP status to respond with.
func readRequest(w http.ResponseWriter, r *http.Request, q any) (status int, err error) {
	if r.Method != http.MethodPost {
		w.Header().Set("Allow", http.MethodPost)
		return http.StatusMethodNotAllowed, fmt.Errorf("method %s: want POST", r.Method)
	}
	if mt, _, err := mime.ParseMediaType(r.Header.Get("Content-Type")); err != nil || mt != agentapi.ContentType {
		return http.StatusUnsupportedMediaType, fmt.Errorf("content type: want %s", agentapi.ContentType)
	}
	if err := agentapi.DecodeLimited(r.Body, agentapi.MaxRequest, q); err != nil {
		return http.StatusBadRequest, fmt.Errorf("body: %w", err)
	}
	return 0, nil
}

// writeResponse writes v as the whole response. A write error is ignored, because it means that the
// caller has closed the connection.
func writeResponse(w http.ResponseWriter, status int, v any) {
	body, err := json.Marshal(v)
	if err != nil {
		http.Error(w, "encode reply: "+err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", agentapi.ContentType)
	w.WriteHeader(status)
	_, _ = w.Write(body)
}
