import assert from 'node:assert/strict'
import { test } from 'node:test'
import { gzipSync } from 'node:zlib'
import { EMPTY, bytesOf, joinBytes, sizeOfVarint, textOf, writeVarint } from '@etcd-ts/api'
import { unpack } from './unpacked.ts'

const release = JSON.stringify({ name: 'web', version: 3, manifest: 'kind: Service\n'.repeat(9) })
const packed = gzipSync(release)
const asText = packed.toString('base64')

/** Encodes a length-delimited protobuf field. */
function field(number: number, content: Uint8Array): Uint8Array {
  const head = new Uint8Array(1 + sizeOfVarint(content.length))
  head[0] = (number << 3) | 2
  writeVarint(head, 1, content.length)
  return joinBytes([head, content])
}

/** A Helm release secret as Kubernetes stores it. */
function secret(data: string): Uint8Array {
  const type = joinBytes([field(1, bytesOf('v1')), field(2, bytesOf('Secret'))])
  const entry = joinBytes([field(1, bytesOf('release')), field(2, bytesOf(data))])
  const about = field(1, bytesOf('sh.helm.release.v1.web.v3'))
  const object = joinBytes([field(1, about), field(2, entry), field(3, bytesOf('helm.sh/release.v1'))])
  return joinBytes([bytesOf('k8s\0'), field(1, type), field(2, object), field(3, EMPTY)])
}

const inJson = (text: string): Uint8Array => bytesOf(`{"data":{"release":"${text}"},"kind":"Secret"}`)

for (const { name, value, mayChange } of [
  { name: 'as it is', value: packed, mayChange: true },
  { name: 'in base64', value: bytesOf(`${asText}\n`), mayChange: true },
  { name: 'in a secret in JSON', value: inJson(Buffer.from(asText).toString('base64')), mayChange: true },
  {
    name: 'in a secret of Kubernetes',
    value: secret(asText),
    mayChange: true,
  },
  {
    name: 'in a message that is damaged',
    value: secret(asText).subarray(0, -9),
    mayChange: false,
  },
]) {
  test(`gzip is unpacked ${name}, and ${mayChange ? 'packed again' : 'cannot be changed there'}`, async () => {
    const { content, pack } = (await unpack(value))!
    assert.equal(textOf(content), release)
    assert.equal(pack !== undefined, mayChange)
    if (pack === undefined) return
    const changed = await pack(bytesOf('changed'))
    assert.equal(textOf((await unpack(changed))!.content), 'changed')
    if (name.endsWith('JSON'))
      assert.match(textOf(changed), /^\{"data":\{"release":"\w+=*"\},"kind":"Secret"\}$/)
  })
}

test('a secret of Kubernetes with another release is what Kubernetes would store', async () => {
  const changed = await (await unpack(secret(asText)))!.pack!(bytesOf('x'.repeat(100_000)))
  const text = /H4sI[\w+/]+=*/.exec(textOf(changed))![0]
  assert.deepEqual(changed, secret(text))
})

for (const [name, value] of [
  ['text', bytesOf('hello')],
  ['nothing', bytesOf('')],
  ['what only begins so', Uint8Array.of(0x1f, 0x8b, 8, 0, 1, 2, 3)],
  ['half of it', packed.subarray(0, 40)],
  ['what fills the memory', gzipSync(Buffer.alloc(30_000_000))],
] satisfies [string, Uint8Array][]) {
  test(`${name} stays as it is`, async () => {
    assert.equal(await unpack(value), undefined)
  })
}
