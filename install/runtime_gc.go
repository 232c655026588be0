// SPDX-License-Identifier: Apache-2.0

package install

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/allod/allod/internal/plaintext"
)

// This file turns off CRI-O's garbage collection of Allod's networks. When CRI-O starts, it collects every network
// in its directory, but counts all pods under the first one. Once that is the network of Multus, older pods get a
// DEL while they run.

// keyDisableGC is the key of a network configuration that makes runtimes skip it in a garbage collection.
const keyDisableGC = "disableGC"

// IsCRIO reports whether a container runtime, named as in a Node's status, is CRI-O.
func IsCRIO(runtime string) bool { return strings.HasPrefix(runtime, "cri-o://") }

// DisableGC returns the network configuration conf with "disableGC": true. The rest of the text stays as it is. If
// conf has the key already, or is no JSON object with keys, it is returned unchanged.
func DisableGC(conf []byte) []byte {
	var keys jsonObject
	err := json.Unmarshal(conf, &keys)
	if _, isSet := keys[keyDisableGC]; isSet || err != nil || len(keys) == 0 {
		return conf
	}
	return bytes.Replace(conf, []byte("{"), fmt.Appendf(nil, "{\n  %q: true,", keyDisableGC), 1)
}

// DisableGCOfMigrations applies DisableGC to the files that migrations have written.
func DisableGCOfMigrations(ctx context.Context, o Options) error {
	if !o.DryRun {
		unlock, err := o.Lock() // or this could bring back a file that a rollback has just removed
		if err != nil {
			return err
		}
		defer unlock()
	}
	all, err := o.readNetworks()
	if err != nil {
		return err
	}
	for _, n := range all {
		if !strings.HasSuffix(n.file, MovedSuffix) || !n.hasAllodIPAM() {
			continue
		}
		old, err := plaintext.ReadFile(o.Path(n.file))
		if err != nil {
			return err
		}
		text := DisableGC(old)
		if bytes.Equal(text, old) {
			continue
		}
		put := step{op: opPut, name: n.file}
		if !o.DryRun {
			if err := o.applyStep(ctx, put, map[string]Source{n.file: Text(text)}); err != nil {
				return err
			}
		}
		o.reportStep(put)
	}
	return nil
}
