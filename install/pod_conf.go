// SPDX-License-Identifier: Apache-2.0

package install

import (
	"encoding/json"
	"slices"

	"github.com/allod/allod/internal/plaintext"
)

// PodConf is the configuration that gives pods their first interface.
type PodConf struct {
	// Path is the file that contains it. It is empty if the host has no configuration.
	Path string
	// Text is the configuration, of a single plugin or of a list. It is empty if Multus calls a network
	// that is not in the directory.
	Text []byte
	// Multus is the type of the Multus plugin through which the runtime calls it, or empty.
	Multus string
}

// ReadPodConf returns the configuration in h.ConfDir that the runtime prefers. If that calls Multus, it
// returns the configuration that Multus calls.
func (h Dirs) ReadPodConf() (PodConf, error) {
	all, err := h.readNetworks()
	if err != nil || len(all) == 0 {
		return PodConf{}, err
	}
	conf := PodConf{Path: h.Path(all[0].file)}
	if multus, found := all[0].findMultus(); found {
		conf.Multus = multus.Type
		delegate := multus.findDelegate(all)
		if delegate.file == "" {
			if embedded := readJSON[multusFile](conf.Path).mainNetwork(); embedded != nil {
				conf.Text, err = json.Marshal(embedded)
			}
			return conf, err
		}
		conf.Path = h.Path(delegate.file)
	}
	conf.Text, err = plaintext.ReadFile(conf.Path)
	return conf, err
}

// IsWithoutNetwork reports whether Allod was installed on purpose without a network configuration. It is false
// if the configuration was left out because of another CNI plugin, and if the host has no readable record.
func (h Dirs) IsWithoutNetwork() bool {
	r, err := readRecord(h.Path(recordFile))
	if err != nil || r.Files == nil {
		return false
	}
	return len(r.Beside) == 0 && !slices.Contains(r.Files, Conflist)
}

// HasPendingNetwork reports whether the network configuration waits for InstallPending. It is false if the host
// has no readable record.
func (h Dirs) HasPendingNetwork() bool {
	r, _ := readRecord(h.Path(recordFile))
	return r.Pending != ""
}
