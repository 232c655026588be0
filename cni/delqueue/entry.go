// SPDX-License-Identifier: Apache-2.0

package delqueue

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/allod/allod/cni/agentapi"
)

const (
	// version is the version of the file format. A new field does not raise it: programs ignore
	// unknown fields, and a missing field means the behaviour before the field existed.
	version = 1
	// maxEntry is the highest size of a file in bytes, far more than a DEL and its reason need.
	maxEntry = 64 << 10
	// maxWhy is the highest size of the reason in bytes. A longer reason is cut.
	maxWhy = 4 << 10
)

// entry is the content of a file: one queued DEL.
type entry struct {
	Version int       `json:"version"`
	Node    string    `json:"node,omitempty"`   // "": unknown, so the node with this disk
	Stores  []string  `json:"stores,omitempty"` // see Queue.Stores; if there are none, see possibleStores
	Queued  time.Time `json:"queued"`
	agentapi.DelRequest
	Why    string `json:"why,omitempty"`    // for people
	Silent bool   `json:"silent,omitempty"` // the store did not answer in time
}

// fileName returns the name of an attachment's file. A repeated DEL replaces the file.
func fileName(a agentapi.Attachment) string {
	return fmt.Sprintf("%x.json", sha256.Sum256(fmt.Appendf(nil, "%q %q %q", a.Network, a.ContainerID, a.IfName)))
}

// isEntry reports whether name is the name of an entry's file. A regular expression would be
// compiled at every start of the plugin.
func isEntry(name string) bool {
	sum, found := strings.CutSuffix(name, ".json")
	return found && len(sum) == 2*sha256.Size && strings.Trim(sum, "0123456789abcdef") == ""
}

// isTemporary reports whether name is that of an entry's incomplete file, or of an entry lock.
// renameio puts a dot before the entry's name, and a number after it.
func isTemporary(name string) bool {
	if strings.HasSuffix(name, entryLockSuffix) {
		return true
	}
	entry, hidden := strings.CutPrefix(strings.TrimRight(name, "0123456789"), ".")
	return hidden && isEntry(entry)
}

// entryLockSuffix ends the name of the file that lockEntry locks.
const entryLockSuffix = ".turn"

// encodeEntry returns the content of e's file. It returns an error if decodeEntry would refuse the content.
func encodeEntry(e entry) ([]byte, error) {
	if len(e.Why) > maxWhy {
		e.Why = e.Why[:maxWhy]
	}
	data, err := json.MarshalIndent(e, "", "  ")
	if err != nil {
		return nil, err
	}
	data = append(data, '\n')
	if len(data) > maxEntry {
		return nil, fmt.Errorf("%d bytes, at most %d", len(data), maxEntry)
	}
	_, err = decodeEntry(fileName(e.Attachment), data)
	return data, err
}

// decodeEntry reads the content of the file called name.
func decodeEntry(name string, data []byte) (entry, error) {
	var e entry
	if err := json.Unmarshal(data, &e); err != nil {
		return entry{}, err
	}
	switch {
	case e.Version > version:
		return entry{}, fmt.Errorf("version %d, this program knows up to %d", e.Version, version)
	case e.Version < 1 || e.Network == "" || e.ContainerID == "" || e.IfName == "":
		return entry{}, errors.New("version, network, containerID or ifName is missing")
	case fileName(e.Attachment) != name:
		return entry{}, fmt.Errorf("the file of %s has another name", e.Attachment)
	}
	return e, nil
}
