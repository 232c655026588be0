// SPDX-License-Identifier: Apache-2.0

package host

import (
	"errors"
	"fmt"
	"io/fs"
	"time"

	"golang.org/x/sys/unix"

	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/cni/journal"
)

var _ diagnose.JournalReader = embeddedStore{}

// ReadJournalHealth implements diagnose.JournalReader. A directory that cannot be written gets no marker for lost
// entries either, so that is an error too.
func (b embeddedStore) ReadJournalHealth(since time.Time) (journal.Health, error) {
	j := journal.OfStore(b.path)
	health, err := j.ReadHealth(since)
	if err != nil {
		return health, err
	}
	if err := unix.Access(j.Dir, unix.W_OK); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return health, fmt.Errorf("cannot write to %s: %w", j.Dir, err)
	}
	return health, nil
}
