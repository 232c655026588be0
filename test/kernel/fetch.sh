#!/bin/bash
# fetch.sh FOLDER: unpacks the current cloud kernel of Debian for test/kernel/vm, with the modules
# for networks. Nothing is installed. FOLDER is complete or absent.
set -euo pipefail
PATH=$PATH:/usr/sbin:/sbin
folder=$(realpath -m "$1")
mkdir -p "$(dirname "$folder")"
work=$(mktemp -d "$folder.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"

download() {
  package=$(apt-cache depends linux-image-cloud-amd64 | awk '/Depends: linux-image-/ { print $2 }') &&
    [ -n "$package" ] && apt-get -q -o Acquire::Retries=3 download "$package"
}
# The package lists can be empty, or name a version that Debian has dropped.
download 2>/dev/null || { apt-get -q -o Acquire::Retries=3 update && download; } || {
  echo "cannot download linux-image-cloud-amd64: the kernel tier needs Debian on amd64, and root for 'apt-get update'" >&2
  exit 1
}

dpkg-deb -x ./*.deb package
modules=$(find package -type d -path '*/lib/modules/*' -prune)
release=$(basename "$modules")
kept=$work/kept/lib/modules/$release
mkdir -p "$kept"
cp package/boot/vmlinuz-* kept/vmlinuz
(cd "$modules" && cp -r --parents modules.* kernel/{net,lib,crypto,arch/x86/crypto,drivers/{net,virtio}} "$kept")
rm -rf "$kept/kernel/drivers/net/ethernet"
depmod -b kept "$release"
mv -T kept "$folder"
echo "unpacked Linux $release"
