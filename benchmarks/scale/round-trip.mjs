// Three members with a delay between them. The clients are next to the member that they use.
import { fork } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { etcdserverpb } from '@etcd-ts/api'
import { fill, inParallel, keyOf } from '../fill.mjs'
import { freePort } from '../servers.mjs'
import { newCluster } from './product.mjs'
import { step } from './step.mjs'

/** The log keeps 5,000 entries before a snapshot, so a follower that misses this many needs the snapshot. */
const MISSED_FOR_SNAPSHOT = 16_000
const large = randomBytes(32 * 1024)

async function delayPeers({ members }, roundTripMs) {
  for (const member of members) {
    await member.choosePorts()
    member.proxyPort = await freePort()
  }
  const routes = members.map(({ proxyPort, peerPort }) => [proxyPort, peerPort])
  const proxy = fork(new URL('delaying-proxy.mjs', import.meta.url), [
    JSON.stringify({ roundTripMs, routes }),
  ])
  await once(proxy, 'message')
}

async function read(member, count, inFlight) {
  const { path, request } = etcdserverpb.KVService.Range
  const client = member.client()
  await inParallel(count, inFlight, (k) => client.unary(path, request.encode({ key: keyOf('small/', k) })))
  client.close()
}

export async function measureRoundTrip(product, roundTripMs) {
  const cluster = newCluster(product, 3)
  await delayPeers(cluster, roundTripMs)
  await cluster.start()
  const follower = cluster.members.find((member) => member !== cluster.leader)
  const putSmall = (count, inFlight) => fill(cluster, 'small/', count, { perTxn: 1, inFlight })
  const putLarge = () => fill(cluster, 'large/', 2048, { perTxn: 1, inFlight: 256, makeValue: () => large })
  const catchUp = async (name, miss) => {
    await follower.stop()
    await miss()
    await step(name, cluster, async () => {
      await cluster.startMember(follower)
      await cluster.caughtUp(follower)
    })
  }
  await step('20 puts, one at a time', cluster, () => putSmall(20, 1))
  await step('20,000 puts, 1,000 in flight', cluster, () => putSmall(20_000, 1000))
  await step('10,000 gets at a follower, 1,000 in flight', cluster, () => read(follower, 10_000, 1000))
  await step('64 MiB in puts of 32 KiB, 256 in flight', cluster, putLarge)
  await catchUp('a follower restarts 64 MiB behind', putLarge)
  await catchUp('a follower restarts and needs a snapshot', () => putSmall(MISSED_FOR_SNAPSHOT, 2000))
}
