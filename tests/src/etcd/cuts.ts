import assert from 'node:assert/strict'
import { Etcd } from '@etcd-ts/client'
import { ClientLink, type Direction, inCi, type Scope } from '@etcd-ts/testkit'

/** The distance in bytes between the offsets at which a connection is reset. */
const STEP = inCi ? 1 : 7
const AT_ONCE = 32

/**
 * Runs `attempt` once for each offset at which the connection can be reset, in both directions, until the offset
 * exceeds the traffic.
 *
 * @param attempt receives a client whose first connection is reset at that offset; later connections are unaffected
 */
export async function cutEverywhere(
  scope: Scope,
  serverPort: number,
  attempt: (etcd: Etcd, place: string) => Promise<void>,
): Promise<void> {
  const cutAt = async (direction: Direction, bytes: number): Promise<boolean> => {
    const link = await ClientLink.start(scope, serverPort)
    link.cutNextAfter(direction, bytes)
    const etcd = new Etcd(link.endpoint)
    await attempt(etcd, `${direction} cut after ${bytes} bytes`)
    await etcd.close()
    return link.cuts === 1
  }
  for (const direction of ['requests', 'answers'] as const) {
    let bytes = 1
    for (let isCut = true; isCut;) {
      const places = Array.from({ length: AT_ONCE }, (_, i) => bytes + i * STEP)
      const cuts = await Promise.all(places.map((place) => cutAt(direction, place)))
      isCut = cuts.every(Boolean)
      bytes += AT_ONCE * STEP
    }
    assert(bytes > 100, `${bytes} bytes of ${direction}`)
  }
}
