// A server executes the same requests repeatedly, and crashes at a different disk call each time. It must recover
// without losing an acknowledged write.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  type FaultCall,
  FaultInjector,
  KvGenerator,
  SeededRandom,
  ServerProcess,
  count,
  firstSeed,
  ourServer,
} from '@etcd-ts/testkit'
import { ModelSession } from './model-session.ts'

const points = count({ ci: 4, local: 2, long: 8 })
const CALLS = 60
const diskCalls: readonly FaultCall[] = [
  'open',
  'write',
  'fdatasync',
  'fsync',
  'ftruncate',
  'rename',
  'unlink',
]

const skip = ourServer().title === 'etcd-ts' ? false : `${ourServer().title} does not run in Node`

void test(
  `${points} crashes at calls to the disk lose nothing acknowledged and leave nothing in part (seed ${firstSeed})`,
  { skip },
  async (t) => {
    /** Sends the requests until they are done or the server dies. */
    const runCalls = async (session: ModelSession): Promise<void> => {
      const generator = new KvGenerator(new SeededRandom(firstSeed))
      for (let i = 0; i < CALLS; i++) if (!(await session.tryCall(generator.next(session.model)))) return
    }
    const start = async (): Promise<{
      server: ServerProcess
      faults: FaultInjector
      session: ModelSession
    }> => {
      const faults = new FaultInjector(t)
      const server = await ServerProcess.start(t, { faults, flags: ['--snapshot-count=20'] })
      return { server, faults, session: new ModelSession(t, server) }
    }

    const clean = await start()
    clean.faults.inject({ calls: diskCalls })
    await runCalls(clean.session)
    const total = clean.faults.journal().length
    await clean.server.kill()
    assert.ok(total >= 60, `${total} calls to the disk`)

    const random = new SeededRandom(firstSeed)
    for (let point = 0; point < points; point++) {
      const passing = Math.floor((point * total) / points)
      const { server, faults, session } = await start()
      const crash = random.pick(['before', 'after', 'halfway'] as const)
      if (passing > 0) faults.inject({ calls: diskCalls, times: passing })
      faults.inject({ calls: diskCalls, crash, times: 1 })
      await runCalls(session)
      // The number of calls to the disk varies a little between runs, so the server may still be up.
      await (server.running ? server.kill() : server.exit())
      faults.clear()
      await server.start()
      await session.verify(
        `seed ${firstSeed}, crash ${crash} call ${passing} of ${total} (${faults.journal().at(-1)})`,
      )
      await session.call({ kind: 'put', key: 'a', value: 'after' })
      await server.kill()
    }
  },
)
