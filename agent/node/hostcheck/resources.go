// SPDX-License-Identifier: Apache-2.0

package hostcheck

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
	"k8s.io/apimachinery/pkg/util/duration"
)

// Conntrack returns an error while the connection tracking table is full. sysctlDir is /proc/sys/net. A kernel without
// the table has no such files.
func Conntrack(sysctlDir string) error {
	read := func(name string) int {
		text, _ := os.ReadFile(filepath.Join(sysctlDir, "netfilter", name))
		n, _ := strconv.Atoi(strings.TrimSpace(string(text)))
		return n
	}
	// A table that overflows stays a few entries below its limit, because entries expire all the time.
	count, limit := read("nf_conntrack_count"), read("nf_conntrack_max")
	if limit == 0 || count < limit-limit/100 {
		return nil
	}
	return fmt.Errorf("the connection tracking table is full (%d of %d entries), so the kernel drops new connections of the node and its pods. "+
		`Find their source with "conntrack -L" on the node, or raise net.netfilter.nf_conntrack_max (with kube-proxy: conntrack.maxPerCore)`, count, limit)
}

// minFreeBytes has room for the largest queued release, and for some hundred lines of the journal.
const minFreeBytes = 256 << 10

// Dir is a directory to which the agent writes.
type Dir struct {
	Path string
	Loss string // what fails while its disk is full
}

// Disks returns an error while one of the directories has no room for another file. Other checks report a missing directory.
func Disks(dirs []Dir) error {
	var errs []error
	for _, f := range dirs {
		var s unix.Statfs_t
		if unix.Statfs(f.Path, &s) == nil && isFull(s) {
			errs = append(errs, fmt.Errorf("the disk of %s is full, so %s. Free some space on it", f.Path, f.Loss))
		}
	}
	return errors.Join(errs...)
}

// isFull counts the blocks that are reserved for root as free. Some file systems count no blocks, or no files.
func isFull(s unix.Statfs_t) bool {
	lacksBlocks := s.Blocks > 0 && s.Bfree < minFreeBytes/uint64(max(s.Bsize, 1))
	return lacksBlocks || (s.Files > 0 && s.Ffree == 0)
}

// maxClockOffset is far above the error with which the agent knows the API server's time.
const maxClockOffset = 30 * time.Second

// Clock returns an error if the node's time differs from the API server's.
func Clock(node, apiServer time.Time) error {
	offset := node.Round(0).Sub(apiServer.Round(0)) // Round removes the monotonic readings, which never differ
	if offset.Abs() <= maxClockOffset {
		return nil
	}
	direction := "ahead of"
	if offset < 0 {
		direction = "behind"
	}
	// Each new text costs a write of the report, so a second more or less must not change it.
	return fmt.Errorf(`the node's clock is about %s %s the API server's, so the times in its log and in "who-has --at" are wrong. Check NTP on both machines`,
		duration.ShortHumanDuration(offset.Abs().Round(maxClockOffset)), direction)
}
