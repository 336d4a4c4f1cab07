apiVersion: v2
name: etcd-ts
description: A cluster of etcd-ts, the etcd-compatible key-value store
version: 2.0.0-rc.1
appVersion: 2.0.0-rc.1
# Earlier releases keep the volumes of removed members.
kubeVersion: '>=1.27.0-0'
