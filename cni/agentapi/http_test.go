// SPDX-License-Identifier: Apache-2.0

package agentapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

var addOne = AddRequest{Attachment: Attachment{Network: "n", ContainerID: "c", IfName: "eth0"}, Num4: 1}

const (
	success = "HTTP/1.0 200 OK\r\nContent-Type: application/json\r\nContent-Length: 8\r\n\r\n{\"a\":{}}"
	refusal = "HTTP/1.0 422 Unprocessable Entity\r\n\r\n{\"code\":11}"
)

// listen returns a unix socket that is closed at the end of the test.
func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// serveOnce passes one connection to serve, and returns the socket.
func serveOnce(t *testing.T, serve func(net.Conn)) string {
	t.Helper()
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	l := listen(t)
	serving.Go(func() {
		if conn, err := l.Accept(); err == nil {
			defer conn.Close()
			serve(conn)
		}
	})
	return l.Addr().String()
}

// For HTTP/1.1, the server of net/http would send more than 2,048 bytes in chunks.
func TestRepliesOfEverySize(t *testing.T) {
	l := listen(t)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var size, pieces int
		if _, err := fmt.Sscanf(r.URL.Path, "/%d/%d", &size, &pieces); err != nil {
			t.Errorf("path %s: %v", r.URL.Path, err)
		}
		for range pieces {
			_, _ = w.Write(bytes.Repeat([]byte{'x'}, size))
			if pieces > 1 {
				w.(http.Flusher).Flush()
			}
		}
	})}
	server.SetKeepAlivesEnabled(false)
	go server.Serve(l) //nolint:errcheck // it ends with the error of Close
	defer server.Close()
	for _, c := range []struct{ size, pieces int }{{0, 1}, {2048, 1}, {2049, 1}, {1, 5000}, {MaxReply - 1024, 1}, {MaxReply + 1, 1}, {MaxReply / 4, 5}} {
		resp, err := NewClient(l.Addr().String()).exchange(t.Context(), formatRequest(fmt.Sprintf("/%d/%d", c.size, c.pieces), nil))
		total := c.size * c.pieces
		switch {
		case total > MaxReply && (err == nil || !strings.Contains(err.Error(), "longer than")):
			t.Errorf("%+v: %v; want an error about the length", c, err)
		case total <= MaxReply && (err != nil || string(resp.body) != strings.Repeat("x", total)):
			t.Errorf("%+v: %d bytes, %v", c, len(resp.body), err)
		}
	}
}

// An agent that is killed while it answers has not answered, wherever the response ends.
func TestTruncatedResponseIsAnError(t *testing.T) {
	for _, whole := range []string{success, refusal} {
		for n := range len(whole) + 1 {
			// The request stays unread, so the connection ends with a reset.
			socket := serveOnce(t, func(conn net.Conn) {
				_, _ = conn.Read(make([]byte, 1))
				_, _ = io.WriteString(conn, whole[:n])
			})
			_, err := NewClient(socket).Add(t.Context(), addOne)
			if isCut := n < len(whole); isCut != errors.Is(err, ErrNoAnswer) {
				t.Errorf("%q: error %v", whole[:n], err)
			}
		}
	}
}

func TestEndlessHeaderIsAnError(t *testing.T) {
	text := strings.NewReader("HTTP/1.0 200 OK\r\nX: " + strings.Repeat("x", 2*MaxReply) + "\r\n\r\n{}")
	if _, err := readResponse(text); err == nil || text.Len() == 0 {
		t.Errorf("error %v with %d bytes left", err, text.Len())
	}
}

// An agent may refuse a long request and close the connection while the client still writes.
func TestRefusalBeforeTheEndOfTheRequest(t *testing.T) {
	socket := serveOnce(t, func(conn net.Conn) { _, _ = io.WriteString(conn, refusal) })
	long := addOne
	long.ContainerID = strings.Repeat("c", MaxRequest)
	_, err := NewClient(socket).Add(t.Context(), long)
	if e, ok := errors.AsType[*Error](err); !ok || e.Code != CodeTryAgain {
		t.Errorf("got %v, want the agent's error", err)
	}
}

// The end of the context ends a call in each of its phases. The agent may have got the request, so
// the error must not permit an ADD in direct mode (INV-1).
func TestCallEndsWithItsContext(t *testing.T) {
	for name, c := range map[string]struct {
		containerID, sent string
	}{
		"while writing":   {containerID: strings.Repeat("c", MaxRequest)},
		"before a reply":  {containerID: "c"},
		"in the headers":  {containerID: "c", sent: success[:30]},
		"in the body":     {containerID: "c", sent: success[:len(success)-1]},
		"in an open body": {containerID: "c", sent: "HTTP/1.0 200 OK\r\n\r\n{}"},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			socket := serveOnce(t, func(conn net.Conn) {
				_, _ = conn.Read(make([]byte, 1))
				_, _ = io.WriteString(conn, c.sent)
				cancel()
				<-t.Context().Done()
			})
			r := addOne
			r.ContainerID = c.containerID
			_, err := NewClient(socket).Add(ctx, r)
			if !errors.Is(err, context.Canceled) || !errors.Is(err, ErrNoAnswer) || errors.Is(err, ErrNotConnected) {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestCallEndsAtItsDeadline(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	_, err := NewClient(listen(t).Addr().String()).Add(ctx, addOne) // nobody accepts the connection
	if !errors.Is(err, context.DeadlineExceeded) || AsError(err).Code != CodeTryAgain {
		t.Errorf("got %v", err)
	}
}

// FuzzReply: for any response, the client returns a valid reply or an error with a code. Only the status 200 with a
// body of JSON is a success.
func FuzzReply(f *testing.F) {
	for _, seed := range []string{
		success, refusal,
		"HTTP/1.0 200 OK\r\n\r\n" + `{"addresses":[{"addr":"10.0.0.1","block":"10.0.0.0/26","pool":"10.0.0.0/16","gateway":"10.0.0.1"}]}`,
		"HTTP/1.0 200 OK\r\n\r\n" + `{"addresses":[{"addr":"","block":"","pool":""}]}`,
		"HTTP/1.0 404 Not Found\r\n\r\n404 page not found",
		"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n",
		"SMTP 200 OK\r\n\r\n{}",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		resp, err := readResponse(strings.NewReader(text))
		if err != nil {
			return
		}
		_, err = decodeReply[AddReply](NewClient("/s"), resp)
		isOK := strings.HasPrefix(text, "HTTP/") && resp.code == http.StatusOK && json.Valid(resp.body)
		if err == nil && !isOK {
			t.Errorf("%q is a success", text)
		}
		if err != nil && AsError(err).Code == 0 {
			t.Errorf("no code: %v", err)
		}
	})
}
