// Many leases, each with one key.
import { etcdserverpb } from '@etcd-ts/api'
import { fill, grantLeases, inParallel } from '../fill.mjs'
import { framed, openConnections } from '../h2-connection.mjs'
import { call } from '../servers.mjs'
import { backUpAndRestore, defragment, joinMember, restart } from './maintenance.mjs'
import { newCluster } from './product.mjs'
import { step } from './step.mjs'

const { KVService, LeaseService, MaintenanceService } = etcdserverpb
const CONNECTIONS = 50
/** Renewals that a connection sends before it waits for their responses. */
const BATCH = 20

async function renew(cluster, ids) {
  const { path, request, response } = LeaseService.LeaseKeepAlive
  const connections = await openConnections(cluster.port, CONNECTIONS)
  const idle = connections.map((connection) => connection.call(path))
  await inParallel(ids.length / BATCH, CONNECTIONS, async (i) => {
    const stream = idle.pop()
    await new Promise((resolve, reject) => {
      let left = BATCH
      stream.onMessage = (buffer, from, to) => {
        if (response.decode(buffer.subarray(from, to)).TTL <= 0) reject(new Error('a lease was lost'))
        if (--left === 0) resolve()
      }
      for (const ID of ids.slice(i * BATCH, (i + 1) * BATCH)) stream.send(framed(request.encode({ ID })))
    })
    idle.push(stream)
  })
  for (const connection of connections) connection.close()
}

async function revoke(cluster, ids) {
  const { path, request } = LeaseService.LeaseRevoke
  const client = cluster.client()
  await inParallel(ids.length, 256, (i) => client.unary(path, request.encode({ ID: ids[i] })))
  client.close()
}

/** Resolves when the other member leads and has applied a write. */
async function moveLeader(cluster) {
  const target = cluster.members.find((member) => member !== cluster.leader)
  await call(cluster, MaintenanceService.MoveLeader, { targetID: await target.memberId() })
  cluster.leader = target
  await call(cluster, KVService.Put, { key: Buffer.from('moved') })
}

export async function measureLeases(product, count) {
  const cluster = newCluster(product, 1)
  await cluster.start()
  const ids = await step('grants', cluster, () => grantLeases(cluster, count))
  await step('fill', cluster, () => fill(cluster, 'scale/', count, { leaseOf: (k) => ids[k], inFlight: 4 }))
  await restart(cluster)
  await joinMember(product, cluster, [])
  await step('renewing all', cluster, () => renew(cluster, ids))
  // Without small requests: etcd drops proposals during a transfer, and they take 7 s to time out.
  await step('leader change', undefined, () => moveLeader(cluster))
  await step('revoking a tenth', cluster, () => revoke(cluster, ids.slice(0, count / 10)))
  await defragment(cluster)
  await backUpAndRestore(product, cluster)
}
