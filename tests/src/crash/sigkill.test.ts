// @tier quick
// A server is killed repeatedly under concurrent writes. The seed determines the writes, but not the timing of the
// kills.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  GrpcKvClient,
  LedgerWrites,
  SeededRandom,
  ServerProcess,
  WriteLedger,
  count,
  eventually,
  firstSeed,
  freeAfter,
  ledgerCall,
  show,
} from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { arbitraryMoment } from '../common/moments.ts'

const kills = count({ ci: 5, local: 2 })
const WRITERS = 8

/** A client that writes until it is stopped, and resumes after each server restart. */
class Writer {
  readonly #client: GrpcKvClient
  readonly #ledger: WriteLedger
  readonly #writes: LedgerWrites

  constructor(name: string, endpoint: string, ledger: WriteLedger, random: SeededRandom) {
    this.#client = new GrpcKvClient(endpoint)
    this.#ledger = ledger
    this.#writes = new LedgerWrites(name, random)
  }

  /** Resolves once the server can be called. */
  connected(): Promise<void> {
    return this.#client.grpc.connected()
  }

  /** @returns the number of writes acknowledged before the first one that was not */
  async run(stopped: () => boolean): Promise<number> {
    for (let acknowledged = 0; ; acknowledged++) {
      if (stopped()) return acknowledged
      const write = this.#ledger.begin(this.#writes.next())
      const { answer } = await this.#client.call(ledgerCall(write))
      if (answer.kind === 'error') {
        this.#ledger.unanswered(write)
        this.#writes.unanswered()
        return acknowledged
      }
      this.#ledger.acknowledged(write, answer.revision)
    }
  }

  close(): void {
    this.#client.close()
  }
}

void test(`${kills} SIGKILLs under concurrent writes lose no acknowledged write and leave none in part (seed ${firstSeed})`, async (t) => {
  const random = new SeededRandom(firstSeed)
  // Frequent Raft snapshots and log compactions, so that some kills interrupt them.
  const server = await ServerProcess.start(t, { flags: ['--snapshot-count=1000'] })
  const ledger = new WriteLedger()
  const writers = Array.from(
    { length: WRITERS },
    (_, i) => new Writer(`w${i}`, server.endpoint, ledger, random.fork()),
  )
  const reader = new GrpcKvClient(server.endpoint)
  freeAfter(t, () => {
    for (const writer of writers) writer.close()
    reader.close()
  })
  const checkStore = async (): Promise<void> => {
    await reader.grpc.connected()
    const { answer } = await reader.call({ kind: 'range', key: '\0', rangeEnd: '\0' })
    assert.ok(answer.kind === 'range', show(answer))
    ledger.check(answer.kvs, answer.revision)
  }

  for (let kill = 0; kill < kills; kill++) {
    if (random.chance(0.2)) {
      // Some kills come during the start, because recovery may be interrupted too.
      await server.kill()
      server.spawn()
      await arbitraryMoment(random.between(1, 400))
      await server.kill()
      await server.start()
    }
    await Promise.all(writers.map((writer) => writer.connected()))
    const before = ledger.counts.acknowledged
    let stop = false
    const running = writers.map((writer) => writer.run(() => stop))
    await eventually('a write', SOON_MS, () =>
      Promise.resolve(ledger.counts.acknowledged > before || undefined),
    )
    await arbitraryMoment(random.between(1, 120))
    await server.kill()
    stop = true
    await Promise.all(running)
    await server.start()
    await checkStore()
  }
  const { acknowledged, lost } = ledger.counts
  t.diagnostic(
    `seed ${firstSeed}: ${acknowledged} writes present, ${lost} unanswered ones absent, ${server.program.title} killed ${kills} times`,
  )
  assert.ok(acknowledged >= kills, 'the writers got something done')
})
