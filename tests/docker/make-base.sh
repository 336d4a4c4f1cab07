#!/bin/sh
# Usage: make-base.sh ARCHIVE
# Writes a stand-in for the Dockerfile's base image, for machines that cannot pull it: a minimal Debian with libatomic, the user `node`,
# and the Node and npm on PATH.
set -eu
root=$(mktemp -d)
trap 'rm -rf --one-file-system "$root"' EXIT
chmod 755 "$root"
unshare --mount debootstrap --variant=minbase --include=libatomic1 bookworm "$root"
chroot "$root" useradd --uid 1000 --create-home node
cp -L "$(command -v node)" "$root/usr/local/bin/node"
echo "The image has the licence of Node here." > "$root/usr/local/LICENSE"
mkdir "$root/usr/local/lib/node_modules"
cp -rL "$(dirname "$(realpath "$(command -v npm)")")/.." "$root/usr/local/lib/node_modules/npm"
ln -s ../lib/node_modules/npm/bin/npm-cli.js "$root/usr/local/bin/npm"
tar -C "$root" -cf "$1.tmp" --exclude=./var/cache/apt --exclude=./var/lib/apt --exclude=./usr/share .
mv "$1.tmp" "$1"
