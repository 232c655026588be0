// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
)

// Kernel reads and writes the objects of Allod on one node.
type Kernel interface {
	// Read returns the present objects. want says which sysctls to read, and which rules to
	// expect: other rules are reported as Altered.
	Read(want State) (State, error)
	// Write makes one change. The removal of a missing object is no error.
	Write(c Change) error
}

// Errors of a Kernel.
var (
	ErrUnsupported = errors.New("the kernel lacks a feature")
	ErrNoLink      = errors.New("its link does not exist")
)

// Reconciler keeps a Kernel in the wanted State. It is not safe for concurrent use.
type Reconciler struct {
	Kernel Kernel

	have   State // as last read or written
	read   bool  // the last read has succeeded
	exact  bool  // have is the last wanted State
	broken Set   // as of the last Follow
}

// Outcome says what a Reconciler has done.
type Outcome struct {
	Written  []Change
	Repaired []Change // the written changes that undid the work of another program
	// Failed has the error of each link, and the first error of each other kind of object. One error
	// does not stop the other changes (case T14).
	Failed []error
}

// Problems returns the failures as problems.
func (o Outcome) Problems() (all []Problem) {
	for _, err := range o.Failed {
		reason := KernelRefused
		if errors.Is(err, ErrUnsupported) {
			reason = KernelFeatureMissing // case T59
		}
		all = append(all, Problem{reason, err.Error()})
	}
	return all
}

// Update writes the difference between the last State and want. It reads the kernel only at the
// first call, after an error, and if a link or an address changes.
func (r *Reconciler) Update(want State) Outcome {
	var o Outcome
	if !r.tryWriteWithoutRead(want, &o) {
		r.converge(want, &o)
	}
	return o
}

// Resync is Update, and also repairs the changes of other programs (cases T2, T63).
func (r *Reconciler) Resync(want State) Outcome {
	var o Outcome
	wasInWantedState := r.tryWriteWithoutRead(want, &o)
	numPlanned := len(o.Written)
	r.converge(want, &o)
	if wasInWantedState { // so another program has caused all further changes
		o.Repaired = slices.DeleteFunc(slices.Clone(o.Written[numPlanned:]), isEndpointReset)
	}
	return o
}

// isEndpointReset reports whether c only sets the endpoint of a peer again. WireGuard changes endpoints
// by itself, so this is no repair (case T52).
func isEndpointReset(c Change) bool {
	old, _ := c.Old.(Peer)
	peer, ok := c.New.(Peer)
	old.Endpoint = peer.Endpoint
	return ok && old.isSupersetOf(peer)
}

// Follow makes a plan, and carries it out with sync, which is Update or Resync. If that changes which links are
// broken, it plans and syncs once more. So the endpoint of the result offers only tunnels whose link works.
// Otherwise, if a node lacks a kernel module, its peers would leave a working tunnel for one that it cannot have.
func (r *Reconciler) Follow(c ClusterFacts, n NodeFacts, sync func(State) Outcome) *Desired {
	n.Broken, n.lostSubnet = r.broken, r.findLostSubnet(n.Host)
	d := Plan(c, n)
	o := sync(d.State)
	r.broken = r.brokenTypes(d.Links)
	if !r.read { // nothing is known, so nothing new is offered
		r.broken &^= c.publishedEndpoint(n.Name).Tunnels()
	}
	if r.broken != n.Broken {
		n.Broken = r.broken
		d = Plan(c, n)
		o = sync(d.State)
	}
	d.Endpoint.Report(o.Problems()...)
	return d
}

// brokenTypes returns the types of the links that cannot carry packets.
func (r *Reconciler) brokenTypes(links []Link) (s Set) {
	for _, w := range links {
		if !slices.ContainsFunc(r.have.Links, func(l Link) bool { return l.Name == w.Name && l.MTU != 0 && !l.Down }) {
			s |= w.Encap().Types()
		}
	}
	return s
}

// MayUse reports whether a link may have the address. A tunnel address must not be released before
// it has left the link (INV-1).
func (r *Reconciler) MayUse(a netip.Addr) bool {
	return !r.read || slices.ContainsFunc(r.have.Addresses, func(on Address) bool { return on.Prefix.Addr() == a })
}

// Masquerades reports whether the kernel has all masquerade rules of want.
func (r *Reconciler) Masquerades(want State) bool {
	for _, w := range want.Tables {
		if len(w.Masquerade) == 0 {
			continue
		}
		if !slices.ContainsFunc(r.have.Tables, w.hasSameRules) {
			return false
		}
	}
	return true
}

// tryWriteWithoutRead tries to reach want without a read, and reports whether it did.
func (r *Reconciler) tryWriteWithoutRead(want State, o *Outcome) bool {
	if !r.exact || !r.tryWriteChanges(Diff(r.have, want), o) {
		return false
	}
	r.have = want
	return true
}

// tryWriteChanges makes the changes unless they have side effects, and reports whether all were made.
func (r *Reconciler) tryWriteChanges(changes []Change, o *Outcome) bool {
	if slices.ContainsFunc(changes, hasSideEffects) {
		return false
	}
	const isLastRound = false // after a failure the caller goes on with converge
	r.writeChanges(changes, isLastRound, o)
	r.exact = o.Failed == nil
	return r.exact
}

// hasSideEffects reports whether the kernel may drop other objects because of c. A new MAC address
// flushes the neighbours, and a removed address takes its routes along.
func hasSideEffects(c Change) bool {
	k := c.Object().Kind()
	return k == KindLink || k == KindAddress
}

// maxRounds allows one round for the changes, one for their side effects, one for a write that failed.
const maxRounds = 3

// converge reads and writes until a read finds no difference. After maxRounds of writes it gives up, and o.Failed
// says why.
func (r *Reconciler) converge(want State, o *Outcome) {
	r.exact = false
	for round := 1; ; round++ {
		have, err := r.Kernel.Read(want)
		r.read = err == nil
		if err != nil {
			o.Failed = []error{err}
			return
		}
		r.have = have
		changes := Diff(have, want)
		switch {
		case len(changes) == 0:
			r.have, r.exact, o.Failed = want, true, nil
			return
		case round <= maxRounds:
			r.writeChanges(changes, round == maxRounds, o)
		case o.Failed == nil:
			o.Failed = []error{fmt.Errorf("%s: the change keeps being reverted; look for a program that undoes it, such as NetworkManager", changes[0])}
			return
		default:
			return
		}
	}
}

// writeChanges makes the changes, and notes the results in o. After an error it stops before the next removal,
// because an old object may still carry the packets. The last round removes all the same, because a lasting error
// must not keep outdated routes for ever.
func (r *Reconciler) writeChanges(changes []Change, isLastRound bool, o *Outcome) {
	o.Failed = nil
	failed := map[Kind]bool{}
	for _, c := range changes {
		mayRemove := o.Failed == nil || isLastRound
		if c.New == nil && !mayRemove {
			return
		}
		kind := c.Object().Kind()
		err := r.Kernel.Write(c)
		switch {
		case err == nil:
			o.Written = append(o.Written, c)
		case failed[kind] && kind != KindLink:
		// Only the first error of each kind is reported, except for links.
		case failed[KindLink] && errors.Is(err, ErrNoLink):
		// This error only follows from that of the link.
		default:
			failed[kind] = true
			o.Failed = append(o.Failed, fmt.Errorf("%s: %w", c, err))
		}
	}
}
