import { isDenied, type Target } from '@etcd-ts/client/key-tools'
import type { Session } from '../../connection/session.ts'
import type { Io } from '../../process/io.ts'
import { targetOf } from './common.ts'

export const CONSISTENCY_FLAG = {
  name: 'consistency',
  type: 'string',
  default: 'l',
  usage: 'l for a linearizable read, s for a serializable one, which needs no quorum but may be stale',
} as const

/** Serializable reads all go to one member, because another may not have the revision of the first response. */
export async function readTargetOf(session: Session, io: Io, serializable: boolean): Promise<Target> {
  if (!serializable) return targetOf(session)
  const endpoint = session.endpoints.length === 1 ? session.endpoints[0]! : await firstToRespond(session)
  const target = await targetOf(session, [endpoint])
  io.err(`Serializable read from ${endpoint}: the data may be stale\n`)
  return target
}

async function firstToRespond(session: Session): Promise<string> {
  const { maintenance } = await session.connect(undefined, { warns: false })
  const probes = session.endpoints.map(async (endpoint) => {
    await maintenance.status(endpoint, { timeoutMs: session.timeoutMs }).catch((error: unknown) => {
      if (!isDenied(error)) throw error
    })
    return endpoint
  })
  // If all fail, report the error of the first.
  return Promise.any(probes).catch(() => probes[0]!)
}
