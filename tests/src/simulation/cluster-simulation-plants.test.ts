// @tier long
// Tests of the simulation itself: bugs are planted under and between members, and it must find each.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MessageType, newMessage } from '@etcd-ts/raft'
import { type SimIoCall } from '@etcd-ts/testkit'
import { ClusterSimulation } from './cluster-simulation-run.ts'
import type { ClusterPlant } from './sim-cluster.ts'
import type { Feature } from './features.ts'
import { between, lies, moved, puts, unasked } from './plants.ts'

const SEEDS_MAX = 100

const isSyncOf = (path: RegExp) => (call: SimIoCall) => call.operation === 'datasync' && path.test(call.path)

/** A follower loses power just after it has installed a snapshot. By chance, that takes hundreds of seeds. */
async function crashAfterSnapshot(simulation: ClusterSimulation): Promise<void> {
  const { cluster } = simulation
  cluster.found()
  await cluster.until('a cluster', () => cluster.isOne())
  const follower = cluster.nodes.find((node) => node !== cluster.leader)!
  cluster.network.disconnect(follower)
  await simulation.write(20)
  await cluster.rejoin()
  cluster.end(follower, 'powerLoss')
  await simulation.recover()
}

for (const { name, plant, features, run } of [
  {
    name: 'disks that never sync the log',
    features: ['crashes'],
    plant: () => ({ faults: lies(isSyncOf(/wal/)) }),
  },
  {
    name: 'disks that skip one sync of the log in ten',
    features: ['crashes'],
    plant: () => ({ faults: lies(isSyncOf(/wal/), 10) }),
  },
  {
    name: 'disks that never make the names of snapshots durable',
    features: ['snapshots'],
    run: crashAfterSnapshot,
    plant: () => ({
      faults: lies((call) => call.operation === 'syncDirectory' && call.path.endsWith('snap')),
    }),
  },
  {
    name: 'backends that say a commit is durable when it is not',
    plant: () => ({ faults: lies((call) => call.operation === 'commit') }),
  },
  {
    name: 'a consistent index that is one entry behind',
    plant: () => puts((_, key, value) => (key === 'consistent_index' ? moved(value, -1) : value)),
  },
  {
    name: 'a consistent index that is one entry ahead',
    plant: () => puts((_, key, value) => (key === 'consistent_index' ? moved(value, 1) : value)),
  },
  {
    name: 'a membership that is applied and not stored',
    plant: () => puts((bucket, _, value) => (bucket === 'members' ? undefined : value)),
  },
  {
    name: 'leaders that read without asking whether they lead',
    features: ['partitions', 'longTroubles'],
    plant: unasked,
  },
  {
    name: 'members whose vote counts before they have cast it',
    features: ['partitions', 'longTroubles'],
    plant: () =>
      between((message, receive) => {
        if (message.type !== MessageType.MsgVote) return
        receive({
          ...newMessage(MessageType.MsgVoteResp, message.from),
          from: message.to,
          term: message.term,
        })
      }),
  },
  {
    name: 'entries that count before they have arrived',
    plant: () =>
      between((message, receive) => {
        if (message.type !== MessageType.MsgApp || message.entries.length === 0) return
        receive({
          ...newMessage(MessageType.MsgAppResp, message.from),
          from: message.to,
          term: message.term,
          index: message.index + message.entries.length,
        })
      }),
  },
  {
    name: 'proposals that are sent twice',
    plant: (): ClusterPlant => ({
      ports: (ports) => ({
        ...ports,
        openTransport: (options) => {
          const transport = ports.openTransport(options)
          const send = transport.send.bind(transport)
          transport.send = (messages) => {
            send(messages)
            send(messages.filter(({ type }) => type === MessageType.MsgProp))
          }
          return transport
        },
      }),
    }),
  },
] as {
  readonly name: string
  readonly plant: () => ClusterPlant
  /** Those that can show it. Default: what each seed chooses. */
  readonly features?: readonly Feature[]
  /** Default: `survive`. */
  readonly run?: (simulation: ClusterSimulation) => Promise<void>
}[]) {
  void test(`found: ${name}`, async (t) => {
    for (let seed = 1; seed <= SEEDS_MAX; seed++) {
      try {
        const simulation = new ClusterSimulation(seed, { plant: plant(), features })
        await (run?.(simulation) ?? simulation.survive())
      } catch (error) {
        const cause = error instanceof Error && error.cause instanceof Error ? `: ${error.cause.message}` : ''
        t.diagnostic(`with seed ${seed}: ${`${String(error)}${cause}`.slice(0, 300)}`)
        return
      }
    }
    assert.fail(`not found by ${SEEDS_MAX} seeds`)
  })
}
