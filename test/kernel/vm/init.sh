#!/bin/sh
# The first process of the guest. The first serial port is the console, and the second port
# carries the output of /command. After an error here the kernel panics, and QEMU ends.
set -eu
export PATH=/bin:/sbin HOME=/tmp
mkdir -p /proc /sys /run /tmp /var /etc/modprobe.d
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t devtmpfs devtmpfs /dev
ln -s /proc/self/fd /dev/fd
ln -s /proc/self/fd/0 /dev/stdin
ln -s /run /var/run
echo /bin/modprobe >/proc/sys/kernel/modprobe
modprobe -a virtio_pci virtio_net
ip -batch - <<END
link set lo up
link set eth0 up
address add 10.0.2.15/24 dev eth0
END

exec 3<>/dev/ttyS1
stty raw 115200 <&3
code=0
sh /command </dev/null >&3 2>&3 3>&- || code=$?

# stty waits until a port has sent all its output.
stty raw <&3
echo "vm: exit code $code."
stty raw
echo b >/proc/sysrq-trigger
