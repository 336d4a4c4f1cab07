// Loads test data into a server.
import { Agent, request } from 'node:http'
import { etcdserverpb } from '@etcd-ts/api'
import { value } from './loads.mjs'

const sameValue = () => value

/** The k-th key that `fill` puts. */
export const keyOf = (prefix, k) => Buffer.from(`${prefix}${String(k).padStart(8, '0')}`)

/** Makes `count` requests with bounded concurrency. @param call receives the number of each request */
export async function inParallel(count, inFlight, call) {
  let next = 0
  const work = async () => {
    while (next < count) await call(next++)
  }
  await Promise.all(Array.from({ length: inFlight }, work))
}

/**
 * Puts `count` numbered keys under a prefix.
 *
 * @param lease the lease to attach them to; 0n for none
 * @param leaseOf returns the lease of the k-th key, instead
 * @param stride puts the keys whose numbers are this far apart, rounded down
 * @param perTxn keys per transaction
 */
export async function fill(
  server,
  prefix,
  count,
  { makeValue = sameValue, lease = 0n, leaseOf = () => lease, stride = 1, perTxn = 100, inFlight = 8 } = {},
) {
  const client = server.client()
  await inParallel(Math.ceil(count / perTxn), inFlight, async (i) => {
    const success = []
    for (let k = i * perTxn; k < Math.min((i + 1) * perTxn, count); k++) {
      const put = { key: keyOf(prefix, Math.floor(k * stride)), value: makeValue(k), lease: leaseOf(k) }
      success.push({ request: { case: 'requestPut', value: put } })
    }
    await client.unary('/etcdserverpb.KV/Txn', etcdserverpb.TxnRequest.encode({ success }))
  })
  client.close()
}

/** Grants leases that live for days. @returns their ids */
export async function grantLeases(server, count) {
  const client = server.client()
  const message = etcdserverpb.LeaseGrantRequest.encode({ TTL: 1_000_000n })
  const ids = []
  await inParallel(count, 256, async () => {
    const response = await client.unary('/etcdserverpb.Lease/LeaseGrant', message)
    ids.push(etcdserverpb.LeaseGrantResponse.decode(response).ID)
  })
  client.close()
  return ids
}

/** Puts `count` keys into one v2 directory. */
export async function fillV2(server, directory, count) {
  const agent = new Agent({ keepAlive: true })
  const options = { agent, port: server.port, method: 'PUT' }
  const put = (i) =>
    new Promise((resolve, reject) => {
      const path = `/v2/keys/${directory}/${i}?value=${i}`
      const answered = (response) => response.resume().once('end', resolve)
      request({ ...options, path }, answered)
        .once('error', reject)
        .end()
    })
  await inParallel(count, 128, put)
  agent.destroy()
}
