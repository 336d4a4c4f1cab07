#!/bin/sh
# Unless this is an upgrade, dpkg passes "remove", and rpm 0.
set -e
case $1 in remove | 0) ;; *) exit 0 ;; esac

[ ! -d /run/systemd/system ] || systemctl stop etcd.service || true
