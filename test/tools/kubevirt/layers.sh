#!/bin/bash
# layers.sh PROGRAMS FOLDER: writes the layers of KubeVirt's images, and that of a small guest's disk, into FOLDER.
# PROGRAMS is the folder of programs.sh. It needs root. FOLDER is complete or absent.
set -euo pipefail
PATH=$PATH:/usr/sbin:/sbin
# In namespaces of its own, no mount and no process of a package outlives this script.
[ $$ = 1 ] || exec unshare --mount --pid --fork --kill-child --mount-proc "$0" "$@"
programs=$(realpath "$1") folder=$(realpath -m "$2") here=$(realpath "$(dirname "$0")")
work=$(mktemp -d "$folder.XXXXXX")
trap 'umount -q "$work/root/proc" || true; rm -rf --one-file-system "$work"' EXIT
trap 'exit 130' INT TERM HUP
cd "$work"
mkdir out root

# quietly COMMAND... shows the command's output only if it fails.
quietly() { "$@" >log 2>&1 </dev/null || { tail -n 30 log >&2; exit 1; }; }
in_root() { quietly env -i PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive ${http_proxy:+"http_proxy=$http_proxy"} chroot root "$@"; }
install_packages() { in_root apt-get -o Acquire::Retries=3 -o Dpkg::Options::=--force-unsafe-io install -y --no-install-recommends "$@"; }
# pack NAME DIRECTORY [OPTION...] makes a layer.
pack() { tar -C "$2" --xattrs --xattrs-include=security.capability --numeric-owner "${@:3}" -cf "out/$1.tar" .; }

echo "installing Debian 13 with libvirt and QEMU into $work"
quietly debootstrap --variant=minbase trixie root ${DEBIAN_MIRROR:+"$DEBIAN_MIRROR"}
printf '#!/bin/sh\nexit 101\n' >root/usr/sbin/policy-rc.d
chmod +x root/usr/sbin/policy-rc.d
in_root groupadd --gid 107 qemu
in_root useradd --uid 107 --gid 107 qemu
install_packages libvirt-daemon libvirt-daemon-driver-qemu libvirt-daemon-log libvirt-clients qemu-system-x86 qemu-utils seabios \
  xorriso nftables iproute2 procps libcap2-bin

# virt-handler follows this link from outside the container.
ln -sfn ../run root/var/run
install -m 644 "$programs"/launcher/{qemu,virtqemud}.conf root/etc/libvirt
install -o 107 -g 107 "$programs/launcher/qemu" root/etc/libvirt/hooks
# KubeVirt starts virtqemud, and Debian has only libvirtd, whose socket has another name and asks for polkit.
printf 'auth_unix_rw = "none"\nauth_unix_ro = "none"\n' | tee -a root/etc/libvirt/virtqemud.conf >root/etc/libvirt/libvirtd.conf
install /dev/stdin root/usr/sbin/virtqemud <<'END'
#!/bin/sh
mkdir -p /run/libvirt
[ "$(id -u)" = 0 ] || ln -sf libvirt-sock /run/libvirt/virtqemud-sock
exec libvirtd "$@"
END
# The node labeller would create /dev/kvm if the machine's kernel has KVM, whether that works or not.
sed 's/^KVM_HYPERVISOR_DEVICE=.*/HYPERVISOR_DEVICE=none PREFERRED_VIRTTYPE=qemu/' "$programs/launcher/node-labeller.sh" |
  install /dev/stdin root/usr/bin/node-labeller.sh
pack base root --exclude=./var/{cache,lib}/apt --exclude=./usr/share/{doc,locale,man} --exclude='./dev/*'

stage() { install -D -t "root/$1/usr/bin" "${@:2}"; }
stage virt-launcher "$programs"/bin/{virt-{launcher,launcher-monitor,tail,probe,freezer},container-disk}
in_root setcap cap_net_bind_service=ep /virt-launcher/usr/bin/virt-launcher-monitor
stage virt-handler "$programs"/bin/virt-{handler,chroot}
for name in virt-{operator,api,controller,synchronization-controller}; do stage "$name" "$programs/bin/$name"; done
for directory in root/virt-*; do pack "${directory#root/}" "$directory"; done

echo "building the guest's disk"
install_packages busybox-static syslinux mtools dosfstools kmod xz-utils qemu-guest-agent
cp -r "$here/guest" root/guest
mount -t proc -o ro proc root/proc # for syslinux
in_root bash /guest/build.sh
pack guest root/guest/image
mv -T out "$folder"
