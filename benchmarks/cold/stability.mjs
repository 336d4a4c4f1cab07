// @ts-check
// Counts the elections and the lost leases of a cluster, whose members may stop responding at any time.
import { setTimeout as sleep } from 'node:timers/promises'
import { etcdserverpb } from '@etcd-ts/api'
import { call, statusOf } from '../servers.mjs'

const { LeaseGrant, LeaseKeepAlive } = etcdserverpb.LeaseService
const TTL_SECONDS = 5n
const CHECK_EVERY_MS = 1000
const LAST_CHECK_MS_MAX = 3000

/**
 * Keeps a short lease alive through each member.
 *
 * @param {import('../servers.mjs').Server[]} members
 * @returns a function that returns the counts so far
 */
export async function watchStability(members) {
  const leases = await Promise.all(members.map((member) => call(member, LeaseGrant, { TTL: TTL_SECONDS })))
  const firstTerm = Number((await statusOf(members[0])).raftTerm)
  let term = firstTerm
  /** @type {Set<number>} */
  const lost = new Set()
  // A request that fails proves nothing, and a later one tells. `onResponse` is called for each lease that gets one.
  const check = (onResponse = () => {}) =>
    Promise.allSettled(
      members.flatMap((member, i) => [
        statusOf(member).then(({ raftTerm }) => (term = Math.max(term, Number(raftTerm)))),
        call(member, LeaseKeepAlive, { ID: leases[i].ID }).then(({ TTL }) => {
          if (TTL <= 0n) lost.add(i)
          onResponse()
        }),
      ]),
    )
  setInterval(() => void check(), CHECK_EVERY_MS)
  return async () => {
    let unknown = leases.length
    await Promise.race([check(() => unknown--), sleep(LAST_CHECK_MS_MAX)])
    return {
      elections: String(term - firstTerm),
      'lost leases': unknown === 0 ? String(lost.size) : `${lost.size}, ${unknown} unknown`,
    }
  }
}
