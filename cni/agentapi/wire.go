// SPDX-License-Identifier: Apache-2.0

package agentapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
)

// The paths of the verbs, for POST. v1 is the version of the conventions in the comment of
// this package. New fields and verbs do not change it.
const (
	PathAdd    = "/v1/add"
	PathCheck  = "/v1/check"
	PathDel    = "/v1/del"
	PathGC     = "/v1/gc"
	PathStatus = "/v1/status"
)

const (
	// ContentType is the type of every request and reply.
	ContentType = "application/json"
	// MaxRequest is in bytes. A request has room for a GC list of about 20,000 attachments.
	MaxRequest = 4 << 20
	// MaxReply is in bytes, and includes the headers.
	MaxReply = 1 << 20
	// maxAddrs is the highest number of addresses of each family in a request.
	maxAddrs = 64
)

// EmptyMessage is an empty request or reply.
type EmptyMessage struct{}

// DelReply is the reply to a DEL that has succeeded. If the agent has only queued the DEL, Queued is an
// error with a Handover. It is sent with status 200, because an older plugin must report success.
type DelReply struct {
	Queued *Error `json:"queued,omitempty"`
}

// Request is the request of any verb.
type Request interface{ validate() error }

// Validate returns an error if the fields of r contradict each other or the rules of the protocol.
func Validate(r Request) error { return r.validate() }

// DecodeLimited reads exactly one JSON value of at most limit bytes from r into v. It ignores
// unknown fields, because the other side may be newer.
func DecodeLimited(r io.Reader, limit int64, v any) error {
	data, err := readLimited(r, limit)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, v)
}

// readLimited reads r to its end, which must come after at most limit bytes. If a read fails, it also returns
// the bytes before the failure.
func readLimited(r io.Reader, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, limit+1))
	if int64(len(data)) > limit {
		return nil, fmt.Errorf("longer than %d bytes", limit)
	}
	return data, err
}

func (a Attachment) validate() error {
	switch {
	case a.Network == "":
		return errors.New("network: empty")
	case a.ContainerID == "":
		return errors.New("containerID: empty")
	case a.IfName == "":
		return errors.New("ifName: empty")
	}
	return nil
}

func (r AddRequest) validate() error {
	if err := r.Attachment.validate(); err != nil {
		return err
	}
	if !isValidCount(r.Num4) || !isValidCount(r.Num6) || r.Num4+r.Num6 == 0 {
		return fmt.Errorf("num4, num6: %d and %d: want 0 to %d each, one at least", r.Num4, r.Num6, maxAddrs)
	}
	if err := r.Probe.validate(); err != nil {
		return err
	}
	if len(r.Addrs) == 0 {
		return nil
	}
	n4, n6, err := countFamilies(r.Addrs)
	if err != nil {
		return err
	}
	if n4 != r.Num4 || n6 != r.Num6 {
		return fmt.Errorf("addrs: %d IPv4 and %d IPv6 addresses, but num4 is %d and num6 %d", n4, n6, r.Num4, r.Num6)
	}
	return nil
}

func (EmptyMessage) validate() error { return nil }

func (r CheckRequest) validate() error {
	if err := r.Attachment.validate(); err != nil {
		return err
	}
	if len(r.Addrs) == 0 {
		return errors.New("addrs: empty")
	}
	_, _, err := countFamilies(r.Addrs)
	return err
}

func (r DelRequest) validate() error { return r.Attachment.validate() }

// validate refuses the whole list if one entry is invalid. Without that entry, the agent
// would release an attachment that may be in use (INV-2).
func (r GCRequest) validate() error {
	if r.Network == "" {
		return errors.New("network: empty")
	}
	if r.Valid == nil {
		return errors.New("valid: missing; if no attachment is valid, send an empty list")
	}
	for i, a := range r.Valid {
		if err := a.validate(); err != nil {
			return fmt.Errorf("valid[%d].%w", i, err)
		}
		if a.Network != r.Network {
			return fmt.Errorf("valid[%d].network: %q, but the request is for %q", i, a.Network, r.Network)
		}
	}
	return nil
}

func isValidCount(n int) bool { return 0 <= n && n <= maxAddrs }

// countFamilies counts the addresses of each family. It refuses invalid and repeated addresses.
func countFamilies(addrs []netip.Addr) (n4, n6 int, err error) {
	seen := make(map[netip.Addr]bool, len(addrs))
	for i, a := range addrs {
		switch {
		case !a.IsValid() || a.Zone() != "" || a.Is4In6():
			return 0, 0, fmt.Errorf("addrs[%d]: %q is not a plain address", i, a)
		case seen[a]:
			return 0, 0, fmt.Errorf("addrs[%d]: %s twice", i, a)
		case a.Is4():
			n4++
		default:
			n6++
		}
		seen[a] = true
	}
	return n4, n6, nil
}
