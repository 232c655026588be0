// SPDX-License-Identifier: Apache-2.0

package install

import "testing"

func TestOutdatedMultusCopy(t *testing.T) {
	const (
		current   = `{"name": "pods", "plugins": [{"type": "ptp", "mtu": 1440, "ipam": {"type": "allod"}}]}`
		reordered = `{"name":"pods","plugins":[{"ipam":{"type":"allod"},"mtu":1440,"type":"ptp"}]}`
		older     = `{"name":"pods","plugins":[{"ipam":{"type":"allod"},"mtu":1400,"type":"ptp"}]}`
		foreign   = `{"name":"cbr0","plugins":[{"type":"flannel"}]}`
	)
	for name, tt := range map[string]struct {
		text     string
		outdated bool
	}{
		"a current copy":            {`{"type":"multus","delegates":[` + reordered + `]}`, false},
		"a current copy, in a list": {`{"name":"multus","plugins":[{"type":"multus","delegates":[` + reordered + `]}]}`, false},
		"an older copy":             {`{"type":"multus","delegates":[` + older + `]}`, true},
		"an older copy, in a list":  {`{"name":"multus","plugins":[{"type":"multus","delegates":[` + older + `]}]}`, true},
		"another plugin's network":  {`{"type":"multus","delegates":[` + foreign + `]}`, false},
		"thick Multus":              {`{"type":"multus-shim","clusterNetwork":"/host/etc/cni/net.d/10-allod.conflist"}`, false},
		"no Multus":                 {older, false},
	} {
		h := newHost(t.TempDir())
		file := "net.d/00-first.conf"
		if len(parse([]byte(tt.text)).Plugins) > 0 {
			file += "list"
		}
		h.write(file, tt.text)
		h.write("net.d/"+Conflist, current)
		if path, err := h.o.OutdatedMultusCopy([]byte(current)); err != nil || (path != "") != tt.outdated {
			t.Errorf("%s: got %q, %v", name, path, err)
		}
	}
}
