#!/bin/bash
# programs.sh FOLDER: builds KubeVirt's programs into FOLDER/bin, and its operator's manifest into FOLDER. The files
# that its launcher's image needs from the source go to FOLDER/launcher. FOLDER is complete or absent.
set -euo pipefail
folder=$(realpath -m "$1")
cd "$(dirname "$0")"
mkdir -p "$(dirname "$folder")"
work=$(mktemp -d "$folder.XXXXXX")
trap 'rm -rf "$work"' EXIT

module=kubevirt.io/kubevirt
go mod download $module
read -r version original < <(go list -m -f '{{.Version}} {{.Dir}}' $module)
source=$work/source out=$work/out
mkdir -p "$source" "$out/bin"
cp -r --no-preserve=mode "$original"/{go.mod,cmd,pkg,tools} "$source"

# replace FILE OLD NEW fails if a new version of KubeVirt lacks the old text.
replace() {
  local text
  text=$(<"$1")
  [[ $text == *"$2"* ]] || { echo "$1 lacks '$2': adapt $0 to KubeVirt $version" >&2; exit 1; }
  printf '%s\n' "${text/"$2"/"$3"}" >"$1"
}

# The bridge binding parks the pod's IP on a dummy link. A kernel without that type gets an ifb link.
links=$source/pkg/network/driver/nmstate
replace "$links/spec.go" 'n.adapter.LinkAdd(link)' 'n.addLinkOrIfb(iface, link)'
replace "$links/types.go" 'typeName := link.Type()' 'typeName := readType(link)'
cat >"$links/ifb.go" <<'END'
package nmstate

import (
	"errors"
	"net"
	"syscall"

	"github.com/vishvananda/netlink"
)

func (n NMState) addLinkOrIfb(iface Interface, link netlink.Link) error {
	err := n.adapter.LinkAdd(link)
	if iface.TypeName != TypeDummy || !errors.Is(err, syscall.EOPNOTSUPP) {
		return err
	}
	ifb := &netlink.Ifb{LinkAttrs: *link.Attrs()}
	ifb.HardwareAddr, _ = net.ParseMAC(iface.MacAddress) // An ifb link takes it only now.
	err = n.adapter.LinkAdd(ifb)
	*link.Attrs() = ifb.LinkAttrs
	return err
}

func readType(link netlink.Link) string {
	if link.Type() == "ifb" {
		return TypeDummy
	}
	return link.Type()
}
END

# Only the export of backups needs libnbd.
cat >"$source/pkg/virt-launcher/virtwrap/storage/nbd_client.go" <<'END'
package storage

import nbd "kubevirt.io/kubevirt/pkg/storage/cbt/nbd/v1"

func NewNBDClient(string) nbd.NBDServer { panic("this build cannot export backups") }
END

cp go.mod go.sum "$work"
go mod edit -replace "$module=$source" "$work/go.mod"
# With the tag libvirt_dlopen, the build needs no headers of libvirt.
stamp="-X kubevirt.io/client-go/version"
CGO_ENABLED=1 go build -modfile "$work/go.mod" -tags libvirt_dlopen,netgo,osusergo -o "$out/bin/" \
  -ldflags "-s -w $stamp.gitVersion=$version $stamp.gitTreeState=clean" $(sed -n 's/^\t_ "\(.*\)"$/\1/p' tools.go)
mv "$out"/bin/{,virt-}synchronization-controller
gcc -O -static -o "$out/bin/container-disk" "$source/cmd/container-disk-v2alpha/main.c"

render() {
  "$out/bin/manifest-templator" --generated-manifests-dir "$original/manifests/generated" --kubevirt-logo-path /dev/null "$@"
}
render --process-files --input-file "$original/manifests/release/kubevirt-operator.yaml.in" >"$work/template"
render --process-vars --input-file "$work/template" --namespace kubevirt \
  --container-prefix allod.test/kubevirt --container-tag "$version" >"$out/kubevirt-operator.yaml"
rm "$out/bin/manifest-templator"

install -D -t "$out/launcher" "$source"/cmd/virt-launcher/{qemu,qemu.conf,virtqemud.conf,node-labeller/node-labeller.sh}
mv -T "$out" "$folder"
