// SPDX-License-Identifier: Apache-2.0

package apiclient

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// maxConnections is far above the few connections that HTTP/2 needs.
const maxConnections = 32

// dialPatience is the longest time for which a call waits for the connection that another call is opening.
const dialPatience = time.Second

// Connections keeps a process at one connection to the API server, because a TLS handshake costs the server more than
// most calls. It also knows the connections that were used last. If the machine loses the local address of one, HTTP/2
// would notice that only after 45 seconds. Call NewConnections to make one.
type Connections struct {
	connecting chan struct{} // holds a token while a call gets its connection
	patience   time.Duration

	mu   sync.Mutex
	used []net.Conn // the oldest first; some may be closed
}

// NewConnections returns Connections that have seen no call.
func NewConnections() *Connections {
	return &Connections{connecting: make(chan struct{}, 1), patience: dialPatience}
}

// Watch wraps a transport; see rest.Config.Wrap. A dialer of its own would give each client a transport of its own.
func (c *Connections) Watch(next http.RoundTripper) http.RoundTripper {
	return connectionWatch{c, next}
}

type connectionWatch struct {
	*Connections
	next http.RoundTripper
}

func (w connectionWatch) RoundTrip(r *http.Request) (*http.Response, error) {
	endTurn := w.awaitTurn(r.Context())
	defer endTurn()
	trace := &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		endTurn()
		w.note(got)
	}}
	return w.next.RoundTrip(r.WithContext(httptrace.WithClientTrace(r.Context(), trace)))
}

// awaitTurn lets one call at a time get its connection. Without turns, all calls that find none would open their own.
func (c *Connections) awaitTurn(ctx context.Context) (end func()) {
	select {
	case c.connecting <- struct{}{}:
		return sync.OnceFunc(func() { <-c.connecting })
	case <-time.After(c.patience): // That call may wait for a lost packet.
	case <-ctx.Done():
	}
	return func() {}
}

// WrappedRoundTripper lets client-go find the transport, to close its idle connections.
func (w connectionWatch) WrappedRoundTripper() http.RoundTripper { return w.next }

func (c *Connections) note(got httptrace.GotConnInfo) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.used = append(slices.DeleteFunc(c.used, func(conn net.Conn) bool { return conn == got.Conn }), got.Conn)
	c.used = slices.Delete(c.used, 0, max(len(c.used)-maxConnections, 0))
}

// CloseFrom closes the connections with a local address, so that their watches start again. It does so only if isLost,
// which it calls only if there is such a connection.
func (c *Connections) CloseFrom(local netip.Addr, isLost func() bool) (hasClosed bool) {
	c.mu.Lock()
	affected := slices.DeleteFunc(slices.Clone(c.used), func(conn net.Conn) bool {
		own, _ := netip.ParseAddrPort(conn.LocalAddr().String())
		return own.Addr() != local
	})
	c.mu.Unlock()
	if len(affected) == 0 || !isLost() {
		return false
	}
	for _, conn := range affected {
		if secure, ok := conn.(*tls.Conn); ok { // Its last message could wait for seconds.
			conn = secure.NetConn()
		}
		hasClosed = conn.Close() == nil || hasClosed
	}
	return hasClosed
}
