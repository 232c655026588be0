// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/internal/search"
	"github.com/allod/allod/ipam/internal/take"
	"github.com/allod/allod/ipam/pool"
)

// Request is a request for addresses, with all that the library needs to serve it. Allod's ADD builds it directly. Other
// programs use the requests in simple_requests.go.
type Request struct {
	// Request says what is asked for.
	choice.Request
	// NodeLabels and NamespaceLabels, unless nil, look up the labels that Node and Namespace do not carry. Each is called at most
	// once for a request, and only if a pool that could otherwise serve it has a selector. An error fails the request.
	NodeLabels, NamespaceLabels func(context.Context) (map[string]string, error)

	// Handle, Type and Owner are recorded with the addresses.
	Handle block.HandleID
	Type   block.Type
	Owner  block.Owner
	// Sticky, unless nil, makes the addresses of an interface outlive the pod.
	Sticky *Sticky

	// Home has the blocks that the request uses and acquires, on these Terms. The default is the node.
	Home block.Affinity
	Terms
	// Guard, unless nil, replaces [Options.Guard] for this request.
	Guard *Guard

	// WillProbe, unless nil, says that the caller probes the addresses before anybody uses them. A fixed IP may then
	// be that of another machine. WillProbe is called with each address that the owner did not have before.
	WillProbe func(netip.Addr)
	// Accept, unless nil, judges the addresses. With its error the request fails. Addresses that the
	// request took are released, and addresses that the owner had before stay.
	Accept func(Assigned) error
	// Abandoned, unless nil, is called once the request is served. With its error, which says that the
	// caller has gone, the request fails in the same way.
	Abandoned func() error
}

// Terms are what a request asks of the blocks of its home. [home.Terms] has the fields.
type Terms = home.Terms

// withDefaults validates r, and returns it with its Home.
func (r Request) withDefaults() (Request, error) {
	for i, fixed := range r.Fixed {
		if err := records.ValidateAddr(fixed.Addr); err != nil { // before any address is taken
			return r, fmt.Errorf("assign %s: %w", fixed.Addr, err)
		}
		if slices.Contains(r.Fixed[:i], fixed) {
			return r, fmt.Errorf("%w: address %s is asked for twice", ErrInvalid, fixed.Addr)
		}
	}
	switch {
	case r.Home == block.Affinity{}:
		r.Home = block.Host(r.Node.Name)
	case r.Home.Name == "":
		return r, fmt.Errorf("%w: the owner of the blocks has no name; set Home.Name", ErrInvalid)
	case r.Home.Type == "":
		r.Home.Type = block.HostAffinity
	case r.Home.Type != block.HostAffinity && r.Home.Type != block.VirtualAffinity:
		return r, fmt.Errorf("%w: the type of Home is %q; set it to block.HostAffinity or block.VirtualAffinity", ErrInvalid, r.Home.Type)
	}
	err := errors.Join(r.validate(), records.ValidateOwnerNames(block.Owner{}, r.Home.Name))
	r.Owner.Node = cmp.Or(r.Owner.Node, r.Node.Name) // the list of a host's blocks goes by this field
	return r, err
}

func (r Request) validate() error {
	host := r.Node.Name
	if r.Home.Type == block.VirtualAffinity {
		host = cmp.Or(host, r.Home.Name)
	}
	switch num4, num6 := r.V4.Count, r.V6.Count; {
	case num4 < 0 || num6 < 0 || (num4 == 0 && num6 == 0):
		return fmt.Errorf("%w: %d IPv4 and %d IPv6 addresses asked for; set Num4 or Num6 (ReleaseByHandle releases all)", ErrInvalid, num4, num6)
	case host == "":
		return fmt.Errorf("%w: no node name; set Host.Name", ErrInvalid)
	}
	return errors.Join(records.ValidateHandleAndType(r.Handle, r.Type), records.ValidateOwnerNames(r.Owner, host), validateReserved(r.Reserved4, r.Reserved6))
}

func validateReserved(v4, v6 block.HostReserved) error {
	if err := errors.Join(v4.Validate(), v6.Validate()); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return nil
}

// mayUseAnyBlock reports whether the owner may have addresses outside the host's blocks, so that the request
// has to list all blocks.
func (r Request) mayUseAnyBlock() bool {
	hasOtherHome := r.Home != block.Host(r.Node.Name)
	isOnOtherNode := r.Owner.Node != "" && r.Owner.Node != r.Node.Name
	return hasOtherHome || isOnOtherNode || RulesOf(r.Type).anywhere
}

// criteria returns what r asks of its pools and addresses.
func (r Request) criteria() search.Criteria {
	return search.Criteria{Request: r.Request, NodeLabels: r.NodeLabels, NamespaceLabels: r.NamespaceLabels}
}

// record returns what is stored with the addresses of r.
func (r Request) record() take.Record {
	return take.Record{Handle: r.Handle, Type: r.Type, Owner: r.Owner}
}

var families = [...]pool.Family{pool.V4, pool.V6}

// LookUpLabelsFor stores in r the labels that the selectors of p and its ranges need, unless r has them already.
func (r *Request) LookUpLabelsFor(ctx context.Context, p pool.Pool) error {
	c := r.criteria()
	err := c.LookUpLabelsFor(ctx, p)
	r.Request = c.Request
	return err
}

// Answer returns the addresses that r has got by the decision d, each with its source. Fixed ones are in the order of the
// request, and others in address order, so that a repeated request gets the same answer.
func (r Request) Answer(d choice.Decision, got []Assignment) (out Assigned) {
	fixed := r.ListFixed()
	slices.SortFunc(got, func(x, y Assignment) int {
		return cmp.Or(slices.Index(fixed, x.Addr)-slices.Index(fixed, y.Addr), x.Addr.Compare(y.Addr))
	})
	for _, assignment := range got {
		assignment.Source = d.SourceOf(assignment.Addr)
		if assignment.Addr.Is4() {
			out.V4 = append(out.V4, assignment)
		} else {
			out.V6 = append(out.V6, assignment)
		}
	}
	return out
}

// JudgeResult calls r.Accept and r.Abandoned.
func (r Request) JudgeResult(got Assigned) error {
	if r.Accept != nil {
		if err := r.Accept(got); err != nil {
			return err
		}
	}
	if r.Abandoned != nil {
		return r.Abandoned()
	}
	return nil
}
