// SPDX-License-Identifier: Apache-2.0

package install

import (
	"encoding/json"
	"os"
	"reflect"
)

// OutdatedMultusCopy returns the path of the runtime's network configuration if it calls Multus with
// an older copy of conf, and "" otherwise. Thin Multus copies the pods' network into its own file when
// it starts, and by default never reads the original again.
func (h Host) OutdatedMultusCopy(conf []byte) (string, error) {
	all, err := h.networks()
	if err != nil || len(all) == 0 {
		return "", err
	}
	multus, found := all[0].multus()
	if !found || multus.ClusterNetwork != "" || len(multus.Delegates) == 0 || !multus.Delegates[0].allod() {
		return "", nil
	}
	path := h.Path(all[0].file)
	text, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	// Multus sorts the keys of its copy, so the values are compared and not the texts.
	var (
		current jsonObject
		file    multusFile
	)
	if err := json.Unmarshal(conf, &current); err != nil {
		return "", err
	}
	if err := json.Unmarshal(text, &file); err != nil {
		return "", err
	}
	for _, plugin := range append(file.Plugins, file) {
		if len(plugin.Delegates) > 0 && reflect.DeepEqual(plugin.Delegates[0], current) {
			return "", nil
		}
	}
	return path, nil
}

type jsonObject map[string]any

// multusFile is the configuration of Multus, as a single plugin or as a list.
type multusFile struct {
	Delegates []jsonObject
	Plugins   []multusFile
}
