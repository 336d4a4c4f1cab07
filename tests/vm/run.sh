#!/bin/sh
# `npm run test:vm [-- NAME...]`: installs QEMU, and runs the scenarios of tests/src/vm in emulated guests.
set -eu
if [ "$(id -u) $(dpkg --print-architecture)" != '0 amd64' ]; then
  echo 'These tests need root on Debian for x64.' >&2
  exit 2
fi
packages='qemu-system-x86 debootstrap e2fsprogs systemd'
if ! dpkg -s $packages >/dev/null 2>&1; then
  apt-get update -q
  DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends $packages
fi
node scripts/setup.mjs
[ $# -gt 0 ] || set -- systemd
status=0
for name; do node --test-reporter=spec "tests/dist/vm/$name.js" || status=1; done
exit $status
