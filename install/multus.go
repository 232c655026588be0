// SPDX-License-Identifier: Apache-2.0

package install

import (
	"encoding/json"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/allod/allod/internal/plaintext"
)

// generatedByMultus starts the name of the configuration that Multus writes for the runtime.
const generatedByMultus = "00-multus.conf"

// OutdatedMultusConf returns the path of the configuration that Multus has generated, if Allod's
// network has been installed, changed or removed since then. Otherwise the result is "".
//
// When Multus starts, it takes the next configuration for the pods' main network. Thick Multus remembers
// the name of that file. Thin Multus copies its content, and by default never reads the original again.
func (h Dirs) OutdatedMultusConf() (string, error) {
	all, err := h.readNetworks()
	if err != nil || len(all) == 0 {
		return "", err
	}
	first := all[0]
	multus, found := first.findMultus()
	if !found || !strings.HasPrefix(first.file, generatedByMultus) {
		return "", nil
	}
	others := slices.DeleteFunc(all, func(n network) bool { return strings.HasPrefix(n.file, generatedByMultus) })
	isAllodNext := len(others) > 0 && others[0].file == Conflist
	var outdated bool
	switch {
	case filepath.Base(multus.ClusterNetwork) == Conflist:
		// Multus names Allod's file, so that file must still exist.
		outdated = !slices.ContainsFunc(others, func(n network) bool { return n.file == Conflist })
	case multus.ClusterNetwork != "":
		// Multus names another network. If it does so by path, a restart would choose the next file.
		outdated = filepath.IsAbs(multus.ClusterNetwork) && isAllodNext
	case multus.findDelegate(others).hasAllodIPAM():
		// Multus has a copy of a network of Allod. It sorts the keys, so values are compared and not texts.
		copied := readJSON[multusFile](h.Path(first.file)).mainNetwork()
		delete(copied, keyDisableGC) // CRI-O reads this key from the original
		// If Allod's file is next, the copy must match that file. If another file is next, Multus may have
		// been told which one to copy, so a match with any of them counts.
		if isAllodNext {
			others = others[:1]
		}
		outdated = !slices.ContainsFunc(others, func(n network) bool {
			original := readJSON[jsonObject](h.Path(n.file))
			delete(original, keyDisableGC)
			return reflect.DeepEqual(copied, original)
		})
	default:
		// Multus does not call Allod, but would after a restart if Allod's file is next.
		outdated = isAllodNext
	}
	if !outdated {
		return "", nil
	}
	return h.Path(first.file), nil
}

type jsonObject map[string]any

// multusFile is the configuration of thin Multus, as a single plugin or as a list.
type multusFile struct {
	Delegates []jsonObject
	Plugins   []multusFile
}

// mainNetwork returns the first delegate, which Multus calls for a pod's first interface, or nil.
func (f multusFile) mainNetwork() jsonObject {
	for _, plugin := range append(f.Plugins, f) {
		if len(plugin.Delegates) > 0 {
			return plugin.Delegates[0]
		}
	}
	return nil
}

// readJSON decodes a file. As in readNetwork, unreadable or invalid parts stay empty.
func readJSON[T any](path string) (value T) {
	text, _ := plaintext.ReadFile(path)
	_ = json.Unmarshal(text, &value)
	return value
}
