#!/bin/bash
# Names everything that this machine lacks for the playground, before anything is built. It changes nothing.
# VMS and CNI are the variables of `make playground`.
set -u
PATH=$PATH:/usr/sbin:/sbin
status=0
refuse() { echo "playground: $1" >&2; status=1; }
in_namespaces() { unshare --net --mount --pid --uts --fork sh -ec "$1" >/dev/null 2>&1; }

[[ ${VMS:-0} = [01] ]] || refuse "VMS=$VMS is unknown: set it to 1, or leave it out"
[[ ${CNI:-none} = none ]] || refuse "CNI=$CNI is unknown: set it to none, or leave it out"
[ "$(uname -s)" = Linux ] || { refuse "it needs Linux: run it in a Linux VM"; exit 1; }
[ "$(id -u)" = 0 ] || { refuse "it makes namespaces, which needs root: run 'sudo env PATH=\"\$PATH\" make playground${VMS:+ VMS=$VMS}${CNI:+ CNI=$CNI}'"; exit 1; }
hash go 2>/dev/null || refuse "go is not in PATH: install Go from https://go.dev/dl/"
! hash go 2>/dev/null || problem=$(go list -m 2>&1) || refuse "this Go cannot build Allod: $problem"
hash unshare nsenter 2>/dev/null || { refuse "unshare or nsenter is missing: install util-linux"; exit 1; }
in_namespaces 'mount -t proc proc /proc' || { refuse "root may not make namespaces here: run it outside a container, or in a privileged one"; exit 1; }

[ -w /sys/fs/cgroup/cgroup.procs ] || [ -w /sys/fs/cgroup/memory/cgroup.procs ] ||
  refuse "the cgroups in /sys/fs/cgroup are missing or read-only: run it outside a container, or in a privileged one"
in_namespaces 'mount -t tmpfs tmpfs /run; cd /run; mkdir upper work; mount -t overlay -o lowerdir=/etc,upperdir=upper,workdir=work overlay /etc' ||
  refuse "the kernel cannot mount an overlay file system: load the module overlay"
# Without ip or nft, which are installed later, the start will show what is missing.
if hash ip 2>/dev/null; then
  for kind in veth bridge; do
    in_namespaces "ip link add type $kind" || refuse "the kernel has no links of the type $kind: load the module $kind"
  done
fi
! hash nft 2>/dev/null || in_namespaces 'nft add table ip probe' || refuse "the kernel has no nftables: load the module nf_tables"

# The nodes keep their images in memory.
gibibytes=4
if [ "${VMS:-0}" = 1 ]; then
  gibibytes=8
  [ "$(uname -m)" = x86_64 ] || refuse "VMS=1 needs an x86-64 machine: leave it out"
  grep -qw tun /proc/misc || [ -e /dev/net/tun ] || refuse "the kernel has no tap devices, which a VM needs: load the module tun"
fi
available=$(awk '$1 == "MemAvailable:" { print int($2 / 1024 / 1024) }' /proc/meminfo)
[ "$available" -ge $gibibytes ] || refuse "it needs $gibibytes GiB of memory, and $available GiB are available: end other programs"
exit $status
