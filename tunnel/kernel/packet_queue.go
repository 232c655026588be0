// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
)

// PacketQueue is a netfilter queue that a program reads.
type PacketQueue struct {
	Waiting  uint32 // packets without a verdict
	Answered uint32 // packets with a verdict; it wraps around
}

// ReadPacketQueues returns the queues that a program reads, by number.
func ReadPacketQueues() (map[uint16]PacketQueue, error) {
	const path = "/proc/thread-self/net/netfilter/nfnetlink_queue"
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // it is missing until the module is loaded
		return nil, err
	}
	queues := map[uint16]PacketQueue{}
	for line := range strings.Lines(string(text)) {
		var number uint16
		var reader, waiting, copyMode, copyRange, overflowed, undelivered, queued uint32
		if _, err := fmt.Sscan(line, &number, &reader, &waiting, &copyMode, &copyRange, &overflowed, &undelivered, &queued); err != nil {
			return nil, fmt.Errorf("%s has the unexpected line %q: %w", path, line, err)
		}
		queues[number] = PacketQueue{Waiting: waiting, Answered: queued - undelivered - waiting}
	}
	return queues, nil
}
