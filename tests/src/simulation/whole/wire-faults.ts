/** The faults that need byte streams and names. */
import { etcdserverpb } from '@etcd-ts/api'
import { type Route, encodeServiceCall } from '@etcd-ts/testkit'
import type { SimCluster } from '../sim-cluster.ts'
import type { WireClient } from '../wire-client.ts'
import { type WireNetwork, isMemberHost } from '../wire-network.ts'

const { Range, Txn } = etcdserverpb.KVService

/** Has a value of several kilobytes. */
export const LARGE_KEY = '~large'

type Fault = (cluster: SimCluster, network: WireNetwork) => void

/** Some faults outlast the 5 s after which peers replace a connection. The old one then times out beside the new. */
function later({ clock, random }: SimCluster, undo: () => void): void {
  clock.setTimer(random.chance(0.5) ? random.between(100, 2000) : random.between(5000, 8000), undo)
}

/** Changes the paths between a member and some peers or clients, in one direction or both. */
function onRoutes(route: Route): Fault {
  return (cluster, network) => {
    const { random, nodes } = cluster
    const { name } = random.pick(nodes)
    const others = [...nodes.map((node) => node.name), 'root'].filter(() => random.chance(0.8))
    const direction = random.pick(['to', 'from', 'with', 'with'])
    cluster.note(`${name} ${direction} ${others.join()}: ${JSON.stringify(route)}`)
    const undos = others.flatMap((other) => [
      ...(direction === 'from' ? [] : [network.setRoute(name, other, route)]),
      ...(direction === 'to' ? [] : [network.setRoute(other, name, route)]),
    ])
    later(cluster, () => undos.forEach((undo) => undo()))
  }
}

const halfOpen: Fault = (cluster, { tcp }) => {
  for (const socket of tcp.sockets) {
    const ends = [socket.localAddress, socket.remoteAddress]
    if (socket.peer === undefined || ends.includes('prober') || !cluster.random.chance(0.15)) continue
    // No member could serve a client whose connection stays mute.
    const how = ends.every(isMemberHost) && cluster.random.chance(0.5) ? 'mute' : 'vanish'
    cluster.note(`${how}: ${ends.join(' to ')}`)
    socket[how]()
  }
}

const names: Fault = (cluster, { tcp }) => {
  const { random, nodes } = cluster
  const { name, process } = random.pick(nodes)
  const resolution = random.pick([
    { delayMs: random.between(100, 4000), host: name },
    { delayMs: random.pick([0, Infinity]), host: undefined },
    { delayMs: 0, host: random.pick(nodes).name },
  ])
  cluster.note(`${name} resolves to ${resolution.host} in ${resolution.delayMs} ms`)
  tcp.names.set(name, resolution)
  later(cluster, () => tcp.names.delete(name))
  // Names are looked up only for new connections, and change when a member moves.
  if (random.chance(0.5)) process?.die()
}

/** A client gives up a list, or its whole connection, at any byte of the request or the response. It may stop reading first. */
function cancelList(cluster: SimCluster, { grpc, socket, node }: WireClient): void {
  const { random, clock } = cluster
  const range = { kind: 'range', key: LARGE_KEY, serializable: true } as const
  const success = Array.from({ length: random.pick([1, 128, 128]) }, () => range)
  const request = encodeServiceCall({ kind: 'txn', compare: [], success, failure: [] })
  const stream = grpc.stream(Txn.path)
  stream.write(request)
  stream.halfClose()
  // Another caller shares the connection.
  clock.setTimer(random.below(random.pick([5, 200])), () => {
    grpc.unary(Range.path, encodeServiceCall(range)).catch(() => undefined) // the faults may fail it
  })
  let closes = random.chance(0.2)
  stream.onEnd = () => (closes = false)
  const giveUp = (): void => void (closes ? socket!.destroy() : stream.cancel())
  cluster.note(`a client of ${node.name} cancels a list`)
  random.pick([
    () => socket!.peer!.afterBytes(random.between(1, request.length + 40), giveUp),
    () => socket!.afterBytes(random.between(1, random.pick([100, 500_000])), giveUp),
    () => {
      stream.pause(true)
      clock.setTimer(random.below(2000), giveUp)
    },
  ])()
}

const cancels: Fault = (cluster, { clients }) => {
  for (const client of clients) if (client.grpc.connected) cancelList(cluster, client)
}

const stops: Fault = ({ random, nodes }) => {
  const node = random.pick(nodes)
  node.process?.whenAwake(() => node.supervisor?.stop('gracefully'))
}

export const wireFaults: Readonly<Record<string, Fault>> = {
  outages: onRoutes({ lossProbability: 1 }),
  slowLinks: onRoutes({ delayMinMs: 50, delayMaxMs: 700 }),
  largeWrites: onRoutes({ bytesMax: 1400 }),
  halfOpen,
  names,
  cancels,
  stops,
}
