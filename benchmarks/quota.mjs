// `node benchmarks/quota.mjs ETCD [QUOTA_MIB]`: how many values fit in the quota (default: 64 MiB) of etcd and of
// etcd-ts, with default flags. One client writes until it is rejected: values of up to 10 kB in txns of 100, larger
// ones singly. They go to new keys, or overwrite the same 100.
import { join } from 'node:path'
import { etcdserverpb } from '@etcd-ts/api'
import { root } from '../scripts/setup.mjs'
import { findEtcd } from './find-etcd.mjs'
import { Server } from './servers.mjs'
import { started } from './started.mjs'

const VALUE_SIZES = [50, 200, 1000, 1400, 2100, 4200, 10_000, 50_000, 250_000, 1_000_000]
const etcd = findEtcd(process.argv[2] ?? 'etcd')
const quotaBytes = Number(process.argv[3] ?? 64) * 2 ** 20

async function fill(program, valueBytes, keys) {
  const server = new Server('quota', [program, `--quota-backend-bytes=${quotaBytes}`])
  started.push(server)
  await server.start()
  const client = server.client()
  const value = Buffer.alloc(valueBytes, 'v')
  const length = valueBytes <= 10_000 ? 100 : 1
  let count = 0
  try {
    for (; ; count += length) {
      const success = Array.from({ length }, (_, i) => {
        const key = Buffer.from(`key/${String((count + i) % keys).padStart(8, '0')}`)
        return { request: { case: 'requestPut', value: { key, value } } }
      })
      await client.unary('/etcdserverpb.KV/Txn', etcdserverpb.TxnRequest.encode({ success }))
    }
  } catch (error) {
    if (!/database space exceeded/.test(error.message)) throw error
    return count
  } finally {
    client.close()
    await server.stop()
    server.remove()
  }
}

console.log('| bytes per value | new keys: etcd | etcd-ts | overwritten: etcd | etcd-ts |')
for (const valueBytes of VALUE_SIZES) {
  const row = [valueBytes]
  for (const keys of [Infinity, 100])
    for (const program of [etcd, join(root, 'bin', 'etcd')]) row.push(await fill(program, valueBytes, keys))
  console.log(`| ${row.map((number) => number.toLocaleString('en')).join(' | ')} |`)
}
