# SPDX-License-Identifier: Apache-2.0
#
# Builds allod-agent and kube-network-policies into the new directory $1, for a kernel without nft_queue.
# Both make their queue rules with expr.Queue of github.com/google/nftables. They are built with a copy of
# that module, in which the type asks the kernel for the xtables target NFQUEUE. Run it in the repository's root.

out=$1
nftables=github.com/google/nftables

mkdir "$out"
cp -r --no-preserve=mode "$(go list -m -f '{{.Dir}}' $nftables)" "$out/nftables"
sed -i 's/^func (e \*Queue) marshal(/func (e *Queue) marshalNative(/' "$out/nftables/expr/queue.go"
cat >"$out/nftables/expr/queue_xtables.go" <<'GO'
package expr

import (
	"encoding/binary"

	"github.com/google/nftables/xt"
)

func (e *Queue) marshal(family byte) ([]byte, error) {
	// This is struct xt_NFQ_info_v3, padded to 8 bytes. Its flag for bypass has the same value as that of nftables.
	info := make(xt.Unknown, 8)
	binary.NativeEndian.PutUint16(info[0:], e.Num)
	binary.NativeEndian.PutUint16(info[2:], max(e.Total, 1))
	binary.NativeEndian.PutUint16(info[4:], uint16(e.Flag))
	return (&Target{Name: "NFQUEUE", Rev: 3, Info: &info}).marshal(family)
}
GO

# build PROGRAM MODULE-DIRECTORY PACKAGE
build() {
	cp "$2/go.mod" "$out/$1.mod"
	cp "$2/go.sum" "$out/$1.sum"
	go mod edit -replace "$nftables=$out/nftables" "$out/$1.mod"
	go build -C "$2" -modfile "$out/$1.mod" -ldflags '-s -w' -o "$out/$1" "$3"
}
build allod-agent . ./agent/allod-agent
build kube-network-policies install/enforcer .
