#!/bin/sh
# Runs before each start. Other units default to other directories, and a member that missed its data would start empty.
[ "$ETCD_DATA_DIR" = /var/lib/etcd/default ] && [ ! -e "$ETCD_DATA_DIR" ] && [ -z "$DAEMON_ARGS$ETCD_CONFIG_FILE" ] || exit 0
for other in /var/lib/etcd /var/lib/etcd/*.etcd; do
  [ -d "$other/member" ] || continue
  echo "$other holds a member's data. Set ETCD_DATA_DIR in /etc/default/etcd to use it, or move it away to start without it." >&2
  exit 1
done
