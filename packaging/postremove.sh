#!/bin/sh
# The data, its user and the link that enables the unit all stay, even after a purge: etcd may have taken them over.
[ ! -d /run/systemd/system ] || systemctl daemon-reload || true
