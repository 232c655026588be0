// SPDX-License-Identifier: Apache-2.0

package vmipam

import (
	"context"
	"errors"
	"time"
)

const (
	addsAtOnce = 16
	// longestWait leaves an ADD half of its time.
	longestWait = 3 * time.Second
)

var errCrowded = errors.New("many VMs start on this node, and the API server is slow; the runtime tries again")

// turns holds a token for each ADD that is being served. An ADD makes several calls. Without turns,
// hundreds of ADDs on a slow API server all get half-way, run out of time together, and do so again.
type turns chan struct{}

// take waits for a turn. leave ends it.
func (t turns) take(ctx context.Context) (leave func(), err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, longestWait, errCrowded)
	defer cancel()
	select {
	case t <- struct{}{}:
		return func() { <-t }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}
