/** Delays the traffic between members in user space, because many kernels of virtual machines lack netem. */
import { once } from 'node:events'
import { type Socket, connect, createServer } from 'node:net'
import { BRIDGE_ADDRESS, type Member } from '../cluster.ts'

export const ROUND_TRIP_MS = 200
const FIRST_PORT = 2381

/**
 * @param distant the members whose traffic is delayed. The caller may add to it; removing one would reorder bytes
 * @returns the peer URL at which a member is reached through the relay
 */
export async function startRelay(
  members: readonly Member[],
  distant: ReadonlySet<Member>,
): Promise<(member: Member) => string> {
  const portOf = (member: Member): number => FIRST_PORT + members.indexOf(member)
  for (const to of members) {
    const server = createServer({ noDelay: true }, (dialer) => {
      const from = members.find(({ address }) => address === dialer.remoteAddress)!
      const deliver = (action: () => void): unknown =>
        distant.has(from) || distant.has(to) ? setTimeout(action, ROUND_TRIP_MS / 2) : action()
      function forward(source: Socket, sink: Socket): void {
        source.on('data', (chunk) => deliver(() => sink.write(chunk)))
        source.on('error', () => {}) // 'close' follows
        source.on('close', () => deliver(() => sink.destroySoon()))
      }
      const target = connect({ host: to.address, port: 2380, noDelay: true })
      forward(dialer, target)
      forward(target, dialer)
    })
    await once(server.listen(portOf(to), BRIDGE_ADDRESS), 'listening')
  }
  return (member) => `http://${BRIDGE_ADDRESS}:${portOf(member)}`
}
