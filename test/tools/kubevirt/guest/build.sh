# Builds /guest/image, the files of a containerDisk with Debian's cloud kernel and busybox. layers.sh runs this in its Debian.
set -euo pipefail
cd /guest
apt-get -o Acquire::Retries=3 download "$(apt-cache depends linux-image-cloud-amd64 | awk '/Depends: linux-image-/ { print $2 }')"
dpkg-deb -x ./*.deb kernel
release=$(ls kernel/usr/lib/modules)
depmod -b kernel/usr "$release"

mkdir -p root/{bin,dev,etc,proc,sys,tmp}
install init lease root
install resolvectl /usr/bin/busybox root/bin
# The guest agent runs only if a spec starts it.
install /usr/sbin/qemu-ga root/bin
ldd /usr/sbin/qemu-ga | grep -o '/[^ ]*' | xargs cp --dereference --parents -t root
# Without button and evdev the guest would ignore KubeVirt's request to shut down.
modprobe -d kernel/usr -S "$release" -a --show-depends virtio_net virtio_console button evdev | awk '$1 == "insmod" && !seen[$2]++ { print $2 }' |
  while read -r module; do
    xz -dc "$module" >"root/$(basename "$module" .xz)"
    basename "$module" .xz >>root/modules
  done
(cd root && find . | busybox cpio -o -H newc) >initrd

echo 'DEFAULT vmlinuz initrd=initrd console=ttyS0 quiet mitigations=off no_timer_check cryptomgr.notests' >syslinux.cfg
mkfs.vfat -C disk.raw 32768
syslinux disk.raw
mcopy -i disk.raw kernel/boot/vmlinuz-* ::vmlinuz
mcopy -i disk.raw initrd syslinux.cfg ::
mkdir -p image/disk
qemu-img convert -O qcow2 disk.raw image/disk/disk.img
chown -R 107:107 image/disk
