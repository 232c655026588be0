// SPDX-License-Identifier: Apache-2.0

package containers

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// An ID counts where it stands alone, with any characters of the runtime around it.
func TestIDsInText(t *testing.T) {
	const podman = "3f9c8a7b6c5d4e3f2a1b0c9d8e7f6a5b4c3d2e1f0a9b8c7d6e5f4a3b2c1d0e9f"
	ids := newIDSet([]string{podman, podman, "default-web", "3f9c", ""})
	for name, tc := range map[string]struct {
		text string
		want []string
	}{
		"systemd's cgroup of podman": {"0::/machine.slice/libpod-" + podman + ".scope/container\n", []string{podman}},
		"cgroupfs of containerd":     {"9:pids:/kubepods/besteffort/podd61/" + podman + "\n8:cpu:/", []string{podman}},
		"a monitor's arguments":      {"/usr/bin/conmon\x00--api-version\x001\x00-c\x00" + podman + "\x00-u\x00" + podman, []string{podman, podman}},
		"a name with a hyphen":       {"ctr\x00-n\x00x\x00default-web\x00", []string{"default-web"}},
		"a part of a longer ID":      {"/x/3f9c8a/a3f9c/default-webs", nil},
		"nothing":                    {"", nil},
	} {
		if diff := cmp.Diff(tc.want, ids.findIn([]byte(tc.text))); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// The number and the controllers of a cgroup are no container IDs, although a container may be
// called "1" or "memory".
func TestCgroupPaths(t *testing.T) {
	ids := newIDSet([]string{"1", "memory", "web"})
	got := ids.findIn(cgroupPaths([]byte("8:cpu,memory:/default/web\n1:name=systemd:/a:b/memory\n0::/\n")))
	if want := []string{"web", "memory"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestServed(t *testing.T) {
	for environ, want := range map[string]string{
		"PATH=/bin\x00CNI_CONTAINERID=3f9c\x00CNI_IFNAME=eth0\x00": "3f9c",
		"MY_CNI_CONTAINERID=3f9c\x00":                              "",
		"":                                                         "",
	} {
		if got := lookUpVariable([]byte(environ), "CNI_CONTAINERID"); got != want {
			t.Errorf("%q serves %q, want %q", environ, got, want)
		}
	}
}

func TestMountedNamespaces(t *testing.T) {
	const table = `24 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw
310 25 0:4 net:[4026532563] /run/netns/web rw shared:5 - nsfs nsfs rw
311 25 0:4 net:[4026532564] /run/with\040space rw - nsfs nsfs rw
312 25 0:4 mnt:[4026532565] /run/snapd/ns/x.mnt rw - nsfs nsfs rw
`
	want := []netnsMount{{4026532563, "/run/netns/web"}, {4026532564, "/run/with space"}}
	if got := netnsMounts([]byte(table)); !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
