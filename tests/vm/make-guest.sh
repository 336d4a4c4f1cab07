#!/bin/sh
# Usage: make-guest.sh DIRECTORY
# Writes the kernel and the root disk of a Debian guest with systemd and containerd. Debian's etcd is in its apt cache.
set -eu
root=$(mktemp -d)
trap 'rm -rf --one-file-system "$root"' EXIT
chmod 755 "$root"
packages=systemd,systemd-sysv,dbus,kmod,iproute2,procps,curl,adduser,libatomic1,rpm,containerd,runc,containernetworking-plugins,iptables
unshare --mount debootstrap --variant=minbase --include=$packages bookworm "$root"
chroot "$root" sh -ec '
  apt-get clean
  apt-get update
  apt-get install -y --download-only --no-install-recommends etcd-server etcd-client
  # The cloud kernel boots from NVMe without an initrd, so it is only unpacked.
  cd /tmp
  apt-get download $(apt-cache depends linux-image-cloud-amd64 | sed -n "s/ *Depends: //p")
  dpkg-deb --fsys-tarfile linux-image-*.deb | tar -x --keep-directory-symlink -C /
  rm linux-image-*.deb
  depmod $(ls /lib/modules)'

echo guest > "$root/etc/hostname"
printf '127.0.0.1 localhost\n10.0.2.15 guest\n' > "$root/etc/hosts"
: > "$root/etc/resolv.conf"
cat > "$root/etc/systemd/system/guest.service" <<'END'
[Unit]
Description=The network, and the files of the test
DefaultDependencies=no
Before=sysinit.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=modprobe -a virtio_pci virtio_net overlay
ExecStart=ip address add 10.0.2.15/24 dev eth0
ExecStart=ip link set eth0 up
ExecStart=ip route add default via 10.0.2.2
ExecStart=mount -o ro /dev/nvme0n2 /mnt
[Install]
WantedBy=sysinit.target
END
cat > "$root/etc/systemd/system/shell.socket" <<'END'
[Socket]
ListenStream=23
Accept=yes
[Install]
WantedBy=sockets.target
END
cat > "$root/etc/systemd/system/shell@.service" <<'END'
[Service]
User=root
WorkingDirectory=/mnt
ExecStart=-/bin/bash
StandardInput=socket
END
systemctl --root="$root" enable guest.service shell.socket
systemctl --root="$root" disable containerd
systemctl --root="$root" mask getty.target timers.target

mkdir -p "$1.tmp"
cp "$root"/boot/vmlinuz-* "$1.tmp/vmlinuz"
mkfs.ext4 -qF -d "$root" "$1.tmp/root.img" 12G
mv "$1.tmp" "$1"
