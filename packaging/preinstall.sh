#!/bin/sh
# Unless this is an upgrade, dpkg passes "install" and any version that was removed without a purge, and rpm 1.
set -e
case $1 in install | 1) ;; *) exit 0 ;; esac

# Package managers silently overwrite a unit that no package owns, or that was edited. Without the flags in it, the member would start empty.
unit=/lib/systemd/system/etcd.service
is_as_packaged() {
  dpkg-query --search "*$unit" >/dev/null 2>&1 && ! dpkg --verify etcd-server 2>/dev/null | grep -q "$unit\$"
}
if [ -e $unit ] && { [ "$1" = 1 ] || ! is_as_packaged; }; then
  echo "etcd-ts would overwrite $unit. Move it to /etc/systemd/system, where it stays in effect, and install again." >&2
  exit 1
fi

# dpkg keeps this script of the package that ours replaces. A later purge, as in a routine cleanup, would run it, and so delete
# /var/lib/etcd and the user under a running member.
if [ "$1" = install ] && script=$(dpkg-query --control-path etcd-server postrm 2>/dev/null) && [ -f "$script" ]; then
  rm "$script"
  echo 'etcd-ts replaces etcd-server. Purging that package will no longer delete /var/lib/etcd.'
  # apt deletes that package's unit and checksums before this script runs, so only the operator knows whether it was edited.
  echo "The member is stopped. If you had edited $unit, put those settings into /etc/default/etcd. Then run: systemctl start etcd"
elif [ -n "$2" ] && [ -d /run/systemd/system ]; then
  # The arguments of postinstall.sh are the same as for an upgrade.
  touch /run/etcd-ts.reinstalled
fi
