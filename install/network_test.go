// SPDX-License-Identifier: Apache-2.0

package install

import (
	"os"
	"path/filepath"
	"testing"
)

func TestPodNetwork(t *testing.T) {
	const (
		pods    = `{"name":"pods","plugins":[{"type":"ptp","ipam":{"type":"allod"}},{"type":"portmap"}]}`
		single  = `{"name":"single","type":"macvlan","ipam":{"type":"allod"}}`
		foreign = `{"name":"cbr0","plugins":[{"type":"flannel","delegate":{"isDefaultGateway":true}}]}`
	)
	for name, tt := range map[string]struct {
		files map[string]string
		want  string
	}{
		"no configuration":        {},
		"of Allod":                {map[string]string{"10-allod.conflist": pods}, "pods"},
		"of one plugin":           {map[string]string{"10-allod.conf": single}, "single"},
		"the first by name":       {map[string]string{"10-allod.conflist": pods, "05-mine.conf": single}, "single"},
		"of another plugin":       {map[string]string{"10-allod.conflist": pods, "05-flannel.conflist": foreign}, ""},
		"files that nobody reads": {map[string]string{"00.conflist.allod-saved": foreign, "01.conflist": "{", "10-allod.conflist": pods}, "pods"},
		"Multus has a copy": {map[string]string{
			"00-multus.conf": `{"name":"multus","type":"multus-shim","delegates":[` + pods + `]}`, "10-allod.conf": single,
		}, "pods"},
		"Multus has a path": {map[string]string{
			"00-multus.conf": `{"type":"multus","clusterNetwork":"/host/etc/cni/net.d/10-allod.conflist"}`, "05.conf": single, "10-allod.conflist": pods,
		}, "pods"},
		"Multus has a name":            {map[string]string{"00-multus.conf": `{"type":"multus","clusterNetwork":"pods"}`, "05.conf": single, "10.conflist": pods}, "pods"},
		"Multus calls another plugin":  {map[string]string{"00-multus.conf": `{"type":"multus","delegates":[` + foreign + `]}`, "10-allod.conflist": pods}, ""},
		"Multus asks the API server":   {map[string]string{"00-multus.conf": `{"type":"multus","clusterNetwork":"nad"}`, "10-allod.conflist": pods}, ""},
		"Multus in a list of its own":  {map[string]string{"00.conflist": `{"name":"multus","plugins":[{"type":"multus","clusterNetwork":"pods"}]}`, "10.conflist": pods}, "pods"},
		"a field that is not readable": {map[string]string{"10.conflist": `{"name":"pods","clusterNetwork":1,"plugins":[{"type":"ptp","ipam":{"type":"allod"}}]}`}, "pods"},
	} {
		t.Run(name, func(t *testing.T) {
			h := Dirs{ConfDir: filepath.Join(t.TempDir(), "net.d")}
			for file, text := range tt.files {
				if err := os.MkdirAll(h.ConfDir, 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(filepath.Join(h.ConfDir, file), []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if got, err := h.PodNetwork(); got != tt.want || err != nil {
				t.Errorf("got %q (%v), want %q", got, err, tt.want)
			}
		})
	}
}
