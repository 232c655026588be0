// SPDX-License-Identifier: Apache-2.0

package install

import "testing"

func TestOutdatedMultusConf(t *testing.T) {
	const (
		current   = `{"name": "pods", "plugins": [{"type": "ptp", "mtu": 1440, "ipam": {"type": "allod"}}]}`
		reordered = `{"name":"pods","plugins":[{"ipam":{"type":"allod"},"mtu":1440,"type":"ptp"}]}`
		older     = `{"name":"pods","plugins":[{"ipam":{"type":"allod"},"mtu":1400,"type":"ptp"}]}`
		foreign   = `{"name":"cbr0","plugins":[{"type":"flannel"}]}`
		thick     = `{"type":"multus-shim","clusterNetwork":"/host/etc/cni/net.d/10-allod.conflist"}`
	)
	thin := func(main string) string { return `{"type":"multus","delegates":[` + main + `]}` }
	thinList := func(main string) string { return `{"name":"multus","plugins":[` + thin(main) + `]}` }
	for name, tt := range map[string]struct {
		files    map[string]string
		outdated bool
	}{
		"a current copy":                 {map[string]string{"00-multus.conf": thin(reordered), Conflist: current}, false},
		"a current copy, in a list":      {map[string]string{"00-multus.conflist": thinList(reordered), Conflist: current}, false},
		"a copy of another file":         {map[string]string{"00-multus.conf": thin(reordered), "10-old" + MovedSuffix: current}, false},
		"a copy without disableGC":       {map[string]string{"00-multus.conf": thin(reordered), Conflist: string(DisableGC([]byte(current)))}, false},
		"a copy with disableGC":          {map[string]string{"00-multus.conf": thin(string(DisableGC([]byte(current)))), Conflist: string(DisableGC([]byte(current)))}, false},
		"an older copy":                  {map[string]string{"00-multus.conf": thin(older), Conflist: current}, true},
		"an older copy, in a list":       {map[string]string{"00-multus.conflist": thinList(older), Conflist: current}, true},
		"an older copy and its backup":   {map[string]string{"00-multus.conf": thin(older), Conflist: current, "99-backup.conflist": older}, true},
		"a copy of a removed file":       {map[string]string{"00-multus.conflist": thinList(reordered)}, true},
		"the operator's own file":        {map[string]string{"70-multus.conf": thin(older)}, false},
		"another plugin's network":       {map[string]string{"00-multus.conf": thin(foreign), "10-flannel.conflist": foreign}, false},
		"a replaced plugin":              {map[string]string{"00-multus.conf": thin(foreign), Conflist: current, "10-flannel.conflist": foreign}, true},
		"thick, a replaced plugin":       {map[string]string{"00-multus.conf": `{"type":"multus-shim","clusterNetwork":"/host/05-cbr0.conflist"}`, Conflist: current}, true},
		"thick Multus":                   {map[string]string{"00-multus.conf": thick, Conflist: current}, false},
		"thick, a removed file":          {map[string]string{"00-multus.conf": thick}, true},
		"Multus is told to call Allod":   {map[string]string{"00-multus.conf": thin(reordered), "05-cbr0.conflist": foreign, Conflist: current}, false},
		"Multus is told to call another": {map[string]string{"00-multus.conf": thin(foreign), "05-lan.conflist": current, "10-cbr0.conflist": foreign}, false},
		"no Multus":                      {map[string]string{Conflist: current}, false},
		"no configuration":               {},
	} {
		h := newHost(t.TempDir())
		for file, text := range tt.files {
			h.write("net.d/"+file, text)
		}
		if path, err := h.o.OutdatedMultusConf(); err != nil || (path != "") != tt.outdated {
			t.Errorf("%s: got %q, %v", name, path, err)
		}
	}
}
