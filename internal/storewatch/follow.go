// SPDX-License-Identifier: Apache-2.0

package storewatch

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/ipam/datastore"
)

// The pauses between watches that fail.
const (
	firstPause = 100 * time.Millisecond
	lastPause  = 8 * time.Second // the store that answers next may be a restored backup (case D11)
	steady     = time.Minute     // after a watch of this length the pauses start again with the first
)

// Follow calls take with each change of a table until ctx ends, and returns the cause. If a watch
// fails, Table starts another one after a pause that grows with each failure.
//
// Each watch, including the first, begins with the zero Change. An entry that the watch does not
// yield between the zero Change and Synced has been deleted.
//
// Table logs a repeated failure only once. what names the table's objects in the log.
func Follow[K comparable, V any](ctx context.Context, t datastore.Table[K, V], what string, log *slog.Logger, take func(datastore.Change[K, V])) error {
	pauses := loop.Backoff{First: firstPause, Max: lastPause}
	loggedFailure := "" // the text of the last failure that was logged; "" once a watch has synced
	for {
		began := time.Now()
		err := watchOnce(ctx, t, func(c datastore.Change[K, V]) {
			take(c)
			if c.Kind == datastore.Synced && loggedFailure != "" {
				loggedFailure = ""
				log.InfoContext(ctx, "watch restarted", "what", what)
			}
		})
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if text := err.Error(); text != loggedFailure {
			loggedFailure = text
			level := slog.LevelWarn
			if errors.Is(err, datastore.ErrInterrupted) { // as when an API server is replaced
				level = slog.LevelInfo
			}
			log.Log(ctx, level, "watch interrupted; cached data is used until it resumes", "what", what, "err", err)
		}
		if time.Since(began) > steady {
			pauses.Reset()
		}
		if err := loop.Sleep(ctx, loop.Jitter(pauses.Next())); err != nil {
			return err
		}
	}
}

// watchOnce runs one watch. Its error is never nil.
func watchOnce[K comparable, V any](ctx context.Context, t datastore.Table[K, V], take func(datastore.Change[K, V])) error {
	take(datastore.Change[K, V]{})
	for c, err := range t.Watch(ctx) {
		if err != nil {
			return err
		}
		take(c)
	}
	return errors.New("the watch ended")
}
