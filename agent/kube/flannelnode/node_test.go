// SPDX-License-Identifier: Apache-2.0

package flannelnode

import (
	"fmt"
	"testing"

	"github.com/allod/allod/tunnel"
)

func TestNodeOf(t *testing.T) {
	const standard = "flannel.alpha.coreos.com/"
	for want, a := range map[string]map[string]string{
		"vxlan 192.0.2.1 0a:00:00:00:00:01":  annotations(standard, vtep, "192.0.2.1"),
		"vxlan 192.0.2.2 0a:00:00:00:00:01":  annotations("example.com/net-", vtep, "192.0.2.2"),
		"vxlan 192.0.2.3 00:00:00:00:00:00":  annotations(standard, `{"VtepMAC":"ff:ff:ff:ff:ff:ff"}`, "192.0.2.3"),
		"vxlan invalid IP 00:00:00:00:00:00": annotations(standard, "null", "127.0.0.1"),
		" invalid IP 00:00:00:00:00:00":      nil,
		"vxlan 2001:db8::1 0a:00:00:00:00:01": {
			standard + "kube-subnet-manager": "true", standard + "backend-type": VXLAN, standard + "backend-v6-data": vtep, standard + "public-ipv6": "2001:db8::1",
		},
	} {
		if n := NotesOf(nil, a); fmt.Sprint(n.Backend, " ", n.PublicIPs.First(), " ", n.MAC) != want {
			t.Errorf("%+v, want %s", n, want)
		}
	}
}

// Old annotations alone change nothing: the agent would take a running Flannel's link for its own.
func TestOnlyTheLabelGivesTheLinkToTheAgent(t *testing.T) {
	for stage, want := range map[Stage][2]bool{"": {}, "odd": {}, Running: {true}, Stopping: {true}, Replaced: {false, true}} {
		n := NotesOf(map[string]string{StageLabel: string(stage)}, annotations("f/", vtep, "192.0.2.1"))
		if got := [2]bool{n.Routes(), n.Inherited() != tunnel.MAC{}}; got != want {
			t.Errorf("stage %q: Flannel routes, and the link is inherited: %v", stage, got)
		}
	}
}

func annotations(prefix, data, publicIP string) map[string]string {
	return map[string]string{prefix + "kube-subnet-manager": "true", prefix + "backend-type": VXLAN, prefix + "backend-data": data, prefix + "public-ip": publicIP}
}

const vtep = `{"VNI":1,"VtepMAC":"0A:00:00:00:00:01"}`

func FuzzNode(f *testing.F) {
	f.Add("flannel.alpha.coreos.com/", vtep, "192.0.2.1")
	f.Fuzz(func(t *testing.T, prefix, data, publicIP string) {
		n := NotesOf(nil, annotations(prefix, data, publicIP))
		if a := n.PublicIPs.First(); n.MAC[0]&1 != 0 || a.IsValid() && !a.IsGlobalUnicast() {
			t.Errorf("%+v", n)
		}
	})
}
