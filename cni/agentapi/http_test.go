// SPDX-License-Identifier: Apache-2.0

package agentapi

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"time"
)

var addOne = AddRequest{Attachment: Attachment{Network: "n", ContainerID: "c", IfName: "eth0"}, Num4: 1}

const (
	withLength = "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 7\r\nConnection: close\r\n\r\n{\"a\":1}"
	inChunks   = "HTTP/1.1 422 Unprocessable Entity\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{\"\r\nA\r\ncode\":11} \r\n0\r\n\r\n"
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

// skipRequest reads one request from conn.
func skipRequest(conn io.Reader) {
	if r, err := http.ReadRequest(bufio.NewReader(conn)); err == nil {
		_, _ = io.Copy(io.Discard, r.Body)
	}
}

// A released agent gets the same bytes as from a released plugin, whose client was set up like this.
func TestRequestIsThatOfNetHTTP(t *testing.T) {
	const body = `{"network":"n"}`
	received := make(chan string, 1)
	socket := serveOnce(t, func(conn net.Conn) {
		var text strings.Builder
		skipRequest(io.TeeReader(conn, &text))
		received <- text.String()
		_, _ = io.WriteString(conn, withLength)
	})
	client := http.Client{Transport: &http.Transport{
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", socket) },
		DisableKeepAlives: true, DisableCompression: true,
	}}
	resp, err := client.Post("http://agent"+PathAdd, ContentType, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if got, want := string(formatRequest(PathAdd, []byte(body))), <-received; got != want {
		t.Errorf("request %q, want %q", got, want)
	}
}

// The server of net/http announces the length of up to 2,048 bytes, and sends more in chunks.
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
	for _, c := range []struct{ size, pieces int }{{0, 1}, {2048, 1}, {2049, 1}, {1, 5000}, {MaxReply, 1}, {MaxReply + 1, 1}, {MaxReply / 4, 5}} {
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
	for _, whole := range []string{withLength, inChunks} {
		for n := range len(whole) + 1 {
			resp, err := readResponse(iotest.OneByteReader(strings.NewReader(whole[:n])))
			if isWhole := n == len(whole); isWhole != (err == nil) {
				t.Errorf("%q: body %q, error %v", whole[:n], resp.body, err)
			}
		}
	}
}

func TestEndlessHeaderIsAnError(t *testing.T) {
	text := strings.NewReader("HTTP/1.1 200 OK\r\nX: " + strings.Repeat("x", 4*maxResponseHeader) + "\r\n\r\n{}")
	if _, err := readResponse(text); err == nil || text.Len() == 0 {
		t.Errorf("error %v with %d bytes left", err, text.Len())
	}
}

// The call returns with the end of the reply, and does not wait until the agent closes the connection.
func TestReplyOnAnOpenConnection(t *testing.T) {
	socket := serveOnce(t, func(conn net.Conn) {
		_, _ = io.WriteString(conn, withLength)
		_, _ = io.Copy(io.Discard, conn)
	})
	if _, err := NewClient(socket).Add(t.Context(), addOne); err != nil {
		t.Error(err)
	}
}

// An agent may refuse a long request and close the connection while the client still writes.
func TestRefusalBeforeTheEndOfTheRequest(t *testing.T) {
	socket := serveOnce(t, func(conn net.Conn) { _, _ = io.WriteString(conn, inChunks) })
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
		"in the headers":  {containerID: "c", sent: withLength[:30]},
		"in the body":     {containerID: "c", sent: withLength[:len(withLength)-1]},
		"between chunks":  {containerID: "c", sent: inChunks[:len(inChunks)-5]},
		"in an open body": {containerID: "c", sent: "HTTP/1.1 200 OK\r\n\r\n{}"},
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

// FuzzResponse: if readResponse accepts a response, net/http reads the same status and body from it.
func FuzzResponse(f *testing.F) {
	for _, seed := range []string{
		withLength, inChunks,
		"HTTP/1.1 404 Not Found\r\nConnection: close\r\n\r\n404 page not found",
		"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
		"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nTrailer: X\r\n\r\n1;x=y\r\na\r\n0\r\nX: y\r\n\r\n",
		"HTTP/1.1 200 OK\nContent-Length: +2\nContent-Length:\n 2\n\n{}",
		"HTTP/1.1 204 No Content\r\nContent-Length: 2\r\n\r\n{}",
		"HTTP/1.0 100 Continue\r\n\r\n" + withLength,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		got, err := readResponse(bytes.NewReader(text))
		if err != nil {
			return
		}
		want, err := http.ReadResponse(bufio.NewReader(bytes.NewReader(text)), &http.Request{Method: http.MethodPost})
		if err != nil {
			t.Fatalf("net/http refuses the response: %v", err)
		}
		defer want.Body.Close()
		body, err := io.ReadAll(want.Body)
		if err != nil || got.code != want.StatusCode || got.status != want.Status || !bytes.Equal(got.body, body) {
			t.Errorf("got %q %q; net/http reads %q %q, %v", got.status, got.body, want.Status, body, err)
		}
	})
}

// FuzzReply: for any response that net/http writes, the client reads the same body. It returns a valid reply
// or an error with a code. An error of the agent is never a success.
func FuzzReply(f *testing.F) {
	f.Add(uint16(200), false, []byte(`{"addresses":[{"addr":"10.0.0.1","block":"10.0.0.0/26","pool":"10.0.0.0/16","gateway":"10.0.0.1"}]}`))
	f.Add(uint16(200), true, []byte(`{"addresses":[{"addr":"","block":"","pool":""}]}`))
	f.Add(uint16(422), true, []byte(`{"code":11,"msg":"full","details":"x"}`))
	f.Add(uint16(404), false, []byte(`404 page not found`))
	f.Fuzz(func(t *testing.T, status uint16, isChunked bool, body []byte) {
		written := http.Response{
			StatusCode: int(status), ProtoMajor: 1, ProtoMinor: 1, Close: true,
			Body: io.NopCloser(bytes.NewReader(body)), ContentLength: int64(len(body)),
		}
		if isChunked {
			written.TransferEncoding = []string{"chunked"}
		}
		var text bytes.Buffer
		if err := written.Write(&text); err != nil {
			t.Fatal(err)
		}
		resp, err := readResponse(&text)
		hasBody := status >= 200 && status <= 999 && status != http.StatusNoContent && status != http.StatusNotModified
		if !hasBody || len(body) > MaxReply {
			return
		}
		if err != nil || resp.code != int(status) || !bytes.Equal(resp.body, body) {
			t.Fatalf("read status %d and body %q, %v", resp.code, resp.body, err)
		}
		_, err = decodeReply[AddReply](NewClient("/s"), resp)
		if err == nil && status != http.StatusOK {
			t.Errorf("status %d is success", status)
		}
		if err != nil && AsError(err).Code == 0 {
			t.Errorf("no code: %v", err)
		}
	})
}
