import assert from 'node:assert/strict'
import { test } from 'node:test'
import { programNamed } from './program-name.ts'

for (const [command, executable, program] of [
  ['etcd', '/usr/bin/etcd', 'etcd'],
  ['./etcd', '/opt/etcdctl', 'etcd'],
  ['etcdutl', '/opt/etcdctl-3.7/etcd', 'etcdutl'],
  ['etcd3', '/opt/etcdctl/etcd3', 'etcd'],
  ['etcd.real', '/usr/bin/etcd.real', 'etcd'],
  ['etcdctl-3.7', '/usr/bin/etcdctl-3.7', 'etcdctl'],
  ['etcd-utl', '/usr/bin/etcd-utl', 'etcdutl'],
  ['etcd-cli', '/usr/bin/etcdctl', 'etcdctl'],
  ['snapctl', '/usr/bin/etcdutl', 'etcdutl'],
  ['etcd-outlet', '/usr/bin/etcd', 'etcd'],
  ['store', '/usr/bin/etcd', 'etcd'],
  ['store', '/opt/etcd/store', undefined],
] as const)
  test(`${command}, with the file ${executable}, runs ${program ?? 'nothing'}`, () =>
    assert.equal(programNamed(command, executable), program))
