// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"
)

const (
	// fullWait is the time that any machine gets to answer. The RFCs wait for seconds, which is too long for a pod.
	fullWait = 240 * time.Millisecond
	// briefWait is enough for the kernel of a pod.
	briefWait = 30 * time.Millisecond
	// lateLinkWait is the time that a busy node gets to remove the link of a pod that has ended.
	lateLinkWait = 500 * time.Millisecond

	// Each address is probed probeCount times during the wait.
	probeCount = 3
	// A machine that has answered gets as much time to confirm that, and twice as many chances.
	confirmCount = 2 * probeCount
)

// segment is the LAN, as a link sees it.
type segment interface {
	send(frame []byte) error
	// receive passes each frame to take, until take is done or the wait is over.
	receive(wait time.Duration, take func(frame []byte) (isDone bool)) error
}

// inquiry is the question who has some addresses.
type inquiry struct {
	addrs []netip.Addr
	own   MAC
	// haveMoved says that a pod had all addresses a moment ago.
	haveMoved bool
	// getsAllFrames says that the link also receives frames for other MAC addresses than its own.
	getsAllFrames bool
	// isForGateways says that the node is about to take the addresses, and that other ADDs may ask for them too.
	isForGateways bool
}

// findOwners returns the addresses that are in use, each with its machine.
//
// For addresses that have just moved, a brief silence is enough. An answer is probably from the last pod's link, which its
// main plugin removes only after the release. So it only leads to a full probe a little later.
func (q inquiry) findOwners(ctx context.Context, lan segment) (map[netip.Addr]MAC, error) {
	if q.haveMoved {
		if owners, err := q.ask(ctx, lan, briefWait); err != nil || len(owners) == 0 {
			return owners, err
		}
		discard := func([]byte) bool { return false }
		if err := lan.receive(lateLinkWait, discard); err != nil {
			return nil, fmt.Errorf("wait until the last pod's link is gone: %w", err)
		}
	}
	return q.ask(ctx, lan, fullWait)
}

// ask asks for all addresses at once, for the time limit. It ends early if all are in use.
//
// A switch with ARP suppression answers a broadcast from its table, also for a pod that has ended. It passes a unicast
// on. So after an answer the broadcasts pause, and the machine that the answer names is asked directly. Only an answer
// during that time counts. Without one, the broadcasts go on.
func (q inquiry) ask(ctx context.Context, lan segment, limit time.Duration) (map[netip.Addr]MAC, error) {
	owners := map[netip.Addr]MAC{}
	answers := map[claim]bool{}
	unicasts := map[claim]int{} // the number that was sent for each answer
	for broadcasts := 0; len(owners) < len(q.addrs); {
		var frames [][]byte
		var inDoubt []netip.Addr
		for answer := range answers {
			if _, isOwned := owners[answer.addr]; !isOwned && unicasts[answer] < confirmCount {
				unicasts[answer]++
				frames, inDoubt = append(frames, q.encode(answer.by, q.own, answer.addr)), append(inDoubt, answer.addr)
			}
		}
		wait := limit / confirmCount
		if len(inDoubt) == 0 {
			if broadcasts == probeCount {
				break
			}
			frames, wait = q.encodeBroadcasts(broadcasts, owners), limit/probeCount
			broadcasts++
		}

		for _, frame := range frames {
			if err := lan.send(frame); err != nil {
				return nil, fmt.Errorf("send a probe: %w", err)
			}
		}
		err := lan.receive(wait, func(frame []byte) bool {
			switch c := decodeClaim(q.own, frame); {
			case !slices.Contains(q.addrs, c.addr), c.kind == byProbe && q.isForGateways:
			case c.kind != byAnswer, c.by == q.own, slices.Contains(inDoubt, c.addr): // no unicast reaches a machine with the link's MAC address
				owners[c.addr] = c.by
			default:
				answers[c] = true
			}
			return len(owners) == len(q.addrs)
		})
		if err != nil {
			return nil, fmt.Errorf("receive the answers to a probe: %w", err)
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
	}
	return owners, nil
}

// encodeBroadcasts returns the frames of one round, for the addresses without an owner.
//
// If the machine that replies has the link's own MAC address, no switch forwards its ARP reply to that address. So one
// round asks for a reply to all ports. The others do not, because some switches drop such a probe or its reply.
func (q inquiry) encodeBroadcasts(round int, owners map[netip.Addr]MAC) (frames [][]byte) {
	replyTo := q.own
	if q.getsAllFrames && round == 1 {
		replyTo = unknownMAC
	}
	for _, addr := range q.addrs {
		if _, isOwned := owners[addr]; !isOwned {
			frames = append(frames, q.encode(listenersOf(addr), replyTo, addr))
		}
	}
	return frames
}

func (q inquiry) encode(to, replyTo MAC, addr netip.Addr) []byte {
	if q.isForGateways && addr.Is6() { // another ADD may just have given the gateway to the node
		return encodeLookup(to, q.own, addr)
	}
	return encodeProbe(to, q.own, replyTo, addr)
}
