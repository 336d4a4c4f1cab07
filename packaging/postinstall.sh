#!/bin/sh
# dpkg passes "configure" and any previous version, and rpm the number of installed versions.
set -e
case $1 in abort-*) exit 0 ;; esac

getent group etcd >/dev/null || groupadd --system etcd
getent passwd etcd >/dev/null ||
  useradd --system --gid etcd --home-dir /var/lib/etcd --no-create-home --shell /usr/sbin/nologin etcd
# The package does not own this directory, so that no removal touches it. An empty one may be a newly mounted disk.
[ -n "$(ls -A --ignore=lost+found /var/lib/etcd 2>/dev/null)" ] || install -d -o etcd -g etcd -m 700 /var/lib/etcd
# An existing file keeps its mode, and can hold root's password. Its group and its ACL keep their access.
for settings in /etc/default/etcd /etc/default/etcd.dpkg-old /etc/default/etcd.rpmsave /etc/default/etcd.rpmorig; do
  [ -n "$(find -L $settings -maxdepth 0 -perm -o=r 2>/dev/null)" ] || continue
  echo "$settings may hold a password, so other users can no longer read it"
  chmod o= $settings || true
done
# On some releases, the removal of etcd-server has masked the unit. This leaves an operator's own mask.
[ "$1" != configure ] || deb-systemd-helper unmask etcd.service >/dev/null 2>&1 || true

[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload || true
# Nothing waits for the member: without a quorum it never becomes ready. A new one is not started, because without its settings
# it would form a cluster of its own.
case $1:$2 in 1: | configure:) exit 0 ;; esac
# An alias alone, such as the etcd2.service that etcd-server leaves behind, makes is-enabled succeed with "indirect".
if rm /run/etcd-ts.reinstalled 2>/dev/null && state=$(systemctl is-enabled etcd.service) && [ "$state" != indirect ]; then
  systemctl --no-block start etcd.service || true
else
  systemctl --no-block try-restart etcd.service || true
fi
