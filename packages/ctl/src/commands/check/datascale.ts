import type { Command, Invocation } from '../../cli/command.ts'
import { ExitCode, ExitError } from '../../process/exit.ts'
import { openSession } from '../../connection/session.ts'
import { checkFlags, connectMany, loadOf, checkPrefixUnused, tidy } from './common.ts'
import { residentBytes } from './metrics.ts'
import { Progress } from './progress.ts'
import { runLoad } from './load.ts'

interface Load {
  readonly pairs: number
  readonly clients: number
}

const UNREADABLE = 'Could not read process_resident_memory_bytes'
const KEY_BYTES = 512
const VALUE_BYTES = 512

const loads = {
  s: { pairs: 10_000, clients: 50 },
  m: { pairs: 100_000, clients: 100 },
  l: { pairs: 1_000_000, clients: 200 },
  xl: { pairs: 3_000_000, clients: 500 },
} as const satisfies Record<string, Load>

export const datascale: Command = {
  name: 'datascale',
  use: 'datascale [options]',
  short: 'Measures the memory usage of a member under a workload',
  long: [
    'Writes keys, reports how much the resident memory of the first endpoint grew according to its /metrics, and',
    'then deletes the keys.',
  ].join('\n'),
  flags: checkFlags(
    '/etcdctl-check-datascale/',
    'number of 1 kB key-value pairs: s 10000, m 100000, l 1000000, xl 3000000',
  ),
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { flags, io } = invocation
  const load: Load = loadOf(loads, flags)
  const prefix = flags.text('prefix')
  const session = await openSession(invocation)
  const clients = await connectMany(session, load.clients)
  await checkPrefixUnused(clients[0]!, prefix)
  const memory = () => residentBytes(session.endpoints[0]!, session.tls)
  const fail = (text: string): never => {
    io.out(`FAIL: ${text}\n`)
    throw new ExitError(ExitCode.Error, '')
  }
  const before = (await memory()) ?? fail(`${UNREADABLE} before the put operations.`)
  const size = `${load.pairs} key-value pairs, ${KEY_BYTES + VALUE_BYTES} bytes per key-value`
  io.out(`Start data scale check for work load [${size}, ${load.clients} concurrent clients].\n`)
  const progress = new Progress(io, load.pairs)
  const report = await runLoad(clients, {
    prefix,
    keyBytes: KEY_BYTES,
    valueBytes: VALUE_BYTES,
    count: load.pairs,
    onTick: (_, writes) => progress.show(writes),
  })
  progress.finish()
  const found = await memory()
  await tidy(clients[0]!, prefix, flags, io)
  const after = found ?? fail(`${UNREADABLE} after the put operations.`)
  if (report.errors.size > 0) {
    const counts = Array.from(report.errors, ([text, count]) => `\nFAIL: ERROR(${text}) -> ${count}`)
    fail(`too many errors${counts.join('')}`)
  }
  const used = (after - before) / 1024 / 1024
  io.out(`PASS: Approximate system memory used : ${used.toFixed(2)} MB.\n`)
}
