// SPDX-License-Identifier: Apache-2.0

package agentapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
)

// Client is a Backend that calls the agent over a unix socket. Each call opens a new
// connection and sends one request. A call never repeats the request, and has no time limit
// but the deadline of ctx. If the agent replies with an error, the call returns it as an
// *Error. All other errors wrap ErrNotConnected or ErrNoAnswer, and AsError gives them
// CodeTryAgain.
//
// Client is safe for concurrent use.
type Client struct {
	socket string
}

var _ Backend = (*Client)(nil)

// NewClient returns a client for the agent that listens on socket. NewClient does not connect.
func NewClient(socket string) *Client { return &Client{socket: socket} }

// Add requests an attachment's addresses.
func (c *Client) Add(ctx context.Context, r AddRequest) (AddReply, error) {
	return postRequest[AddReply](ctx, c, PathAdd, r)
}

// Check compares an attachment's addresses with the store.
func (c *Client) Check(ctx context.Context, r CheckRequest) error {
	_, err := postRequest[EmptyMessage](ctx, c, PathCheck, r)
	return err
}

// Del releases an attachment. After an error with a Handover the release is queued.
func (c *Client) Del(ctx context.Context, r DelRequest) error {
	reply, err := postRequest[DelReply](ctx, c, PathDel, r)
	if reply.Queued != nil {
		return reply.Queued
	}
	return err
}

// GC releases all attachments of a network, except the valid ones.
func (c *Client) GC(ctx context.Context, r GCRequest) error {
	_, err := postRequest[EmptyMessage](ctx, c, PathGC, r)
	return err
}

// Status asks whether the agent can serve an Add.
func (c *Client) Status(ctx context.Context) error {
	_, err := postRequest[EmptyMessage](ctx, c, PathStatus, EmptyMessage{})
	return err
}

// postRequest posts one request and decodes the reply.
func postRequest[Reply any](ctx context.Context, c *Client, path string, r Request) (Reply, error) {
	var zero Reply
	if err := r.validate(); err != nil {
		return zero, &Error{Code: CodeInternal, Msg: "request to the agent", Details: err.Error()}
	}
	body, err := json.Marshal(r)
	if err != nil {
		return zero, fmt.Errorf("encode request to the agent: %w", err)
	}
	resp, err := c.exchange(ctx, formatRequest(path, body))
	if err != nil {
		return zero, c.noReplyError(err)
	}
	return decodeReply[Reply](c, resp)
}

// decodeReply returns the reply in resp, or the agent's error.
func decodeReply[Reply any](c *Client, resp response) (Reply, error) {
	var reply, zero Reply
	if resp.code != statusOK {
		return zero, c.decodeErrorReply(resp)
	}
	if err := json.Unmarshal(resp.body, &reply); err != nil {
		return zero, c.noReplyError(fmt.Errorf("reply: %w", err))
	}
	return reply, nil
}

// exchange sends one HTTP request on a new connection, and reads the response.
func (c *Client) exchange(ctx context.Context, request []byte) (response, error) {
	var dialer net.Dialer
	conn, err := dialer.DialContext(ctx, "unix", c.socket)
	if err != nil && ctx.Err() != nil {
		return response{}, context.Cause(ctx) // no time is left to serve the request without the agent
	}
	if err != nil {
		return response{}, fmt.Errorf("%w: %w", ErrNotConnected, err)
	}
	// Both directions stay open until the end, because the agent cancels a request when it reads EOF.
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()

	// The agent refuses a request that is too long without reading all of it. The write then fails,
	// but the response still gives the reason.
	_, writeErr := conn.Write(request)
	resp, err := readResponse(conn)
	switch {
	case err == nil:
		return resp, nil
	case ctx.Err() != nil:
		return response{}, context.Cause(ctx)
	case writeErr != nil:
		return response{}, writeErr
	}
	return response{}, fmt.Errorf("reply: %w", err)
}

// noReplyError returns the error of a call without a valid reply.
func (c *Client) noReplyError(err error) error {
	if errors.Is(err, ErrNotConnected) {
		return fmt.Errorf("agent at %s: %w", c.socket, err)
	}
	return fmt.Errorf("agent at %s: %w: %w", c.socket, ErrNoAnswer, err)
}

// decodeErrorReply returns the error in a response with a status other than OK.
func (c *Client) decodeErrorReply(resp response) error {
	var e Error
	if err := json.Unmarshal(resp.body, &e); err == nil && e.Code != 0 {
		return &e
	}
	if resp.code == statusNotFound {
		return c.noReplyError(errors.New("the agent does not know this request: update allod-agent"))
	}
	return c.noReplyError(fmt.Errorf("the agent replied only %s: see the agent's log", resp.status))
}
