#!/bin/sh
# dpkg passes "configure", and rpm the number of installed versions.
set -e
case $1 in abort-*) exit 0 ;; esac

getent group etcd >/dev/null || groupadd --system etcd
getent passwd etcd >/dev/null ||
  useradd --system --gid etcd --home-dir /var/lib/etcd --no-create-home --shell /usr/sbin/nologin etcd
# The package does not own this directory, so that no removal touches it.
[ -e /var/lib/etcd ] || install -d -o etcd -g etcd -m 700 /var/lib/etcd

action=try-restart
# dpkg keeps this script of the package that ours has replaced. A later purge, as in a routine cleanup, would run it, and so
# delete /var/lib/etcd and the user under a running member.
if [ "$1" = configure ] && leftover=$(dpkg-query --control-path etcd-server postrm 2>/dev/null) && [ -f "$leftover" ]; then
  rm "$leftover"
  echo 'etcd-ts has replaced etcd-server. Purging that package will no longer delete /var/lib/etcd.'
  # Its removal has stopped the member, and on some releases masked the unit.
  deb-systemd-helper unmask etcd.service >/dev/null || true
  ! systemctl --quiet is-enabled etcd.service 2>/dev/null || action=restart
fi

# A new installation is not started: without its settings, the member would form a cluster of its own.
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
  # A member without a quorum never becomes ready, and would hold up the package manager.
  systemctl --no-block "$action" etcd.service || true
fi
