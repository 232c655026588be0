// SPDX-License-Identifier: Apache-2.0

package install

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
)

// generatedByMultus starts the name of the configuration that Multus writes for the runtime.
const generatedByMultus = "00-multus.conf"

// OutdatedMultusConf returns the path of the configuration that Multus has generated, if it misses a
// change of Allod's network: the network was installed, changed or removed since. Otherwise the result
// is "".
//
// When Multus starts, it takes the next configuration for the pods' main network. Thick Multus remembers
// the name of that file. Thin Multus copies its content, and by default never reads the original again.
func (h Host) OutdatedMultusConf() (string, error) {
	all, err := h.networks()
	if err != nil || len(all) == 0 {
		return "", err
	}
	first := all[0]
	multus, found := first.multus()
	if !found || !strings.HasPrefix(first.file, generatedByMultus) {
		return "", nil
	}
	var next network
	if i := slices.IndexFunc(all, func(n network) bool { return !strings.HasPrefix(n.file, generatedByMultus) }); i >= 0 {
		next = all[i]
	}
	outdated := false
	switch {
	case filepath.IsAbs(multus.ClusterNetwork):
		called := filepath.Base(multus.ClusterNetwork)
		outdated = called != next.file && (called == Conflist || next.allod())
	case multus.ClusterNetwork == "" && (multus.master(all).allod() || next.allod()):
		// Multus sorts the keys of its copy, so the values are compared and not the texts.
		copied := readJSON[multusFile](h.Path(first.file)).mainNetwork()
		outdated = !reflect.DeepEqual(copied, readJSON[jsonObject](h.Path(next.file)))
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
	text, _ := os.ReadFile(path)
	_ = json.Unmarshal(text, &value)
	return value
}
