#!/bin/sh
# Unless this is an upgrade, dpkg passes "install", and rpm 1.
set -e
case $1 in install | 1) ;; *) exit 0 ;; esac

# Package managers silently overwrite a file that no package owns. Without the flags in it, the member would start empty.
unit=/lib/systemd/system/etcd.service
if [ -e $unit ] && { [ "$1" = 1 ] || ! dpkg-query --search "*$unit" >/dev/null 2>&1; }; then
  echo "etcd-ts would overwrite $unit. Move it to /etc/systemd/system, where it stays in effect, and install again." >&2
  exit 1
fi

# dpkg keeps this script of the package that ours replaces. A later purge, as in a routine cleanup, would run it, and so delete
# /var/lib/etcd and the user under a running member.
if [ "$1" = install ] && script=$(dpkg-query --control-path etcd-server postrm 2>/dev/null) && [ -f "$script" ]; then
  rm "$script"
  echo 'etcd-ts replaces etcd-server. Purging that package will no longer delete /var/lib/etcd.'
fi
