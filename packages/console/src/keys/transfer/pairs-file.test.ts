import assert from 'node:assert/strict'
import { test } from 'node:test'
import { bytesOf, etcdserverpb, mvccpb } from '@etcd-ts/api'
import { fileEnd, fileStart, PairsFileError, pairText, partsOf } from './pairs-file.ts'

const header = etcdserverpb.ResponseHeader.create({
  clusterId: 14841639068965178418n,
  memberId: 10276657743932975437n,
  revision: 7,
  raftTerm: 2,
})
const pairs = [
  { key: bytesOf('/a'), value: bytesOf('1234'), createRevision: 2, modRevision: 7, version: 3 },
  { key: bytesOf('/b'), value: Uint8Array.of(0xff, 0), createRevision: 5, modRevision: 5, version: 1 },
  { key: bytesOf('/c'), createRevision: 6, modRevision: 6, version: 1, lease: 7587848943239472902n },
].map((pair) => mvccpb.KeyValue.create(pair))

const text = `${fileStart(header)}${pairs.map(pairText).join(',')}${fileEnd(3)}`

async function read(...parts: BlobPart[]): Promise<string[]> {
  const found: string[] = []
  for await (const { pairs } of partsOf(new Blob(parts))) found.push(...pairs.map(pairText))
  return found
}

test('a file has the form that etcdctl prints', () => {
  assert.equal(
    text,
    '{"header":{"cluster_id":14841639068965178418,"member_id":10276657743932975437,"revision":7,"raft_term":2},"kvs":[' +
      '{"key":"L2E=","create_revision":2,"mod_revision":7,"version":3,"value":"MTIzNA=="},' +
      '{"key":"L2I=","create_revision":5,"mod_revision":5,"version":1,"value":"/wA="},' +
      '{"key":"L2M=","create_revision":6,"mod_revision":6,"version":1,"lease":7587848943239472902}],"count":3}\n',
  )
})

test('an export can be imported in any encoding and layout', async () => {
  const written = pairs.map(pairText)
  assert.deepEqual(await read(text), written)
  assert.deepEqual(await read('\ufeff', text.replace(/([{,])/g, '$1\r\n  ')), written)
  const utf16 = new Uint8Array(
    Uint16Array.from(`\ufeff${text}`, (character) => character.charCodeAt(0)).buffer,
  )
  assert.deepEqual(await read(utf16), written)
  assert.deepEqual(await read(written.join('\n')), written)
  // The JSON gateway encodes 64-bit integers as strings.
  assert.deepEqual(await read(text.replace(/:(\d+)/g, ':"$1"')), written)
})

test('malformed and truncated files are rejected', async () => {
  await assert.rejects(read('{"colors":{"a":1}}'), PairsFileError)
  await assert.rejects(read('{"key":"%%"}'), PairsFileError)
  await assert.rejects(read(text.slice(0, -60)), PairsFileError)
  await assert.rejects(read(text.slice(0, text.lastIndexOf('{') - 1)), PairsFileError)
})
