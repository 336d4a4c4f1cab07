#!/bin/sh
# Runs the storage tests of k8s.io/apiserver, unchanged, against etcd-ts or the program in ETCD_TS_SERVER. Arguments go to `go test`.
set -eu
cd "$(dirname "$0")"
export APISERVER_TEST_ETCD="${ETCD_TS_SERVER:-$PWD/../../bin/etcd}" PATH="$PATH:/usr/local/go/bin"
storage=k8s.io/apiserver/pkg/storage
exec go test -count=1 -vet=off -timeout=60m "$@" $storage/etcd3 $storage/cacher $storage/storagebackend/factory
