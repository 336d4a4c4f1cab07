import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { bytesOf, decodeBase64 } from '@etcd-ts/api'
import { decoded } from '../value/decoded.ts'
import { apiServerOf, encryptionOf, kubernetesObject } from './object.ts'

const file = readFileSync(new URL('../../../testdata/kubernetes.json', import.meta.url), 'utf8')
const { values } = JSON.parse(file) as { values: Record<string, string> }
const stored = (key: string): Uint8Array => decodeBase64(values[`/registry/${key}`]!)
const pod = stored('pods/default/web-7d4b9c-x2k8p')

test('a built-in object is read from protobuf', () => {
  assert.deepEqual(kubernetesObject(pod), {
    apiVersion: 'v1',
    kind: 'Pod',
    name: 'web-7d4b9c-x2k8p',
    namespace: 'default',
    labels: [
      ['app', 'web'],
      ['app.kubernetes.io/version', '1.27'],
      ['tier', 'frontend'],
    ],
    created: new Date('2026-12-26T17:45:13Z'),
    deleted: new Date('2026-12-26T17:45:13Z'),
  })
})

test('a custom resource is read from JSON', () => {
  assert.deepEqual(kubernetesObject(stored('example.com/widgets/default/blue')), {
    apiVersion: 'example.com/v1',
    kind: 'Widget',
    name: 'blue',
    namespace: 'default',
    labels: [['size', 'large']],
    created: new Date('2026-12-26T17:45:18Z'),
    deleted: undefined,
  })
})

test('a Lease names its holder, and a master lease its API server', () => {
  const { lease } = kubernetesObject(stored('leases/kube-system/kube-scheduler'))!
  assert.deepEqual(lease, { holder: 'cp-1_5f0c2a1e', renewed: new Date('2026-12-26T17:45:00Z') })
  const key = '/registry/masterleases/192.0.2.10'
  assert.equal(apiServerOf(key, stored('masterleases/192.0.2.10')), '192.0.2.10')
  assert.equal(apiServerOf(key, pod), undefined)
})

test('an encrypted value names its provider and key', () => {
  assert.deepEqual(encryptionOf(stored('secrets/default/token')), { provider: 'aescbc', name: 'key1' })
  assert.equal(encryptionOf(pod), undefined)
})

test('the tree names the fields of the metadata, and numbers the others', () => {
  const { text } = decoded(stored('configmaps/default/settings'))!
  assert.match(text, /^typeMeta:\n {2}apiVersion: "v1"\n {2}kind: "ConfigMap"\nobject:\n {2}metadata:\n/)
  assert.match(text, /creationTimestamp: 2026-12-26T17:45:13Z\n {4}labels: \{ "app": "web" \}\n/)
  assert.match(text, / {2}2:\n {4}1: "nginx.conf"\n {4}2: \|\n {6}server \{\n {8}listen 80;\n {6}\}$/)
})

test('other JSON is no object', () => {
  for (const text of ['{', '{}', '[]', '{"kind":"Pod"}', '{"kind":1,"apiVersion":{},"metadata":null}'])
    assert.equal(kubernetesObject(bytesOf(text)), undefined, text)
})

test('a damaged object causes no error', () => {
  for (let at = 0; at < 250; at++) {
    for (const value of [pod.subarray(0, at), pod.with(at, 0xff), pod.with(at, 0)]) {
      kubernetesObject(value)?.created?.toISOString()
      decoded(value)
    }
  }
})
