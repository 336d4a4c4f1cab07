apiVersion: v2
name: etcd-ts
description: A cluster of etcd-ts, the etcd-compatible key-value store
version: 1.1.0
appVersion: 1.1.0
# Earlier releases keep the volumes of removed members.
kubeVersion: '>=1.27.0-0'
