// SPDX-License-Identifier: Apache-2.0

package kubeobjects

import "testing"

// An ordinary pod must not choose the UID of its records: the DEL of another pod would release them, or none.
func TestOnlyAMirrorPodHasAnotherUID(t *testing.T) {
	if uid := StaticPodUID(map[string]string{HashKey: "hash", MirrorKey: "hash"}); uid != "hash" {
		t.Errorf("a mirror pod has the UID %q", uid)
	}
	if uid := StaticPodUID(map[string]string{HashKey: "hash"}); uid != "" {
		t.Errorf("an ordinary pod has the UID %q", uid)
	}
}
