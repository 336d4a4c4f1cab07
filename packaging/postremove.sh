#!/bin/sh
# The data and its user stay, even after a purge. Unless this is an upgrade, dpkg passes "remove" or "purge", and rpm 0.
set -e
case $1 in remove | purge | 0) ;; *) exit 0 ;; esac

# A program that runs as root adds code caches, which keep the directory from being removed.
rm -f /usr/lib/etcd-ts/dist/*.compiled-*
rmdir /usr/lib/etcd-ts/dist /usr/lib/etcd-ts 2>/dev/null || true
# Once the settings are gone, a later installation must not find the unit enabled. If the link still leads to a unit, etcd has taken over.
link=/etc/systemd/system/multi-user.target.wants/etcd.service
[ "$1" = remove ] || [ -e $link ] || rm -f $link
[ ! -d /run/systemd/system ] || systemctl daemon-reload || true
