// SPDX-License-Identifier: Apache-2.0

package installation

import "testing"

func TestKnowsCNI11(t *testing.T) {
	for runtime, want := range map[string]bool{
		"containerd://1.6.20~ds1":         false,
		"containerd://1.7.23-k3s2":        false,
		"containerd://2.0.0-rc.1":         true,
		"containerd://2.1.5+bottlerocket": true,
		"containerd://v2.4.2":             true,
		"containerd://Unknown":            false,
		"cri-o://1.30.4":                  false,
		"cri-o://1.31.5-4.rhaos4.18.el9":  true,
		"docker://28.2.2":                 false,
		"":                                false,
	} {
		if got := knowsCNI11(runtime); got != want {
			t.Errorf("%q: got %t", runtime, got)
		}
	}
}
