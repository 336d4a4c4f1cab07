/** `etcd-test-cluster`: a cluster for tests in other languages, which exits together with its parent process. */
import { parseArgs } from 'node:util'
import { sharedOutputStream } from '@etcd-ts/platform'
import { exitSignals } from '@etcd-ts/platform/hangup'
import { keepStreamFlags } from '@etcd-ts/platform/standard-streams'
import { startCluster } from './member/embedded/start-cluster.ts'
import { exitWhenFlushed } from './exit.ts'

const HELP = `Usage: etcd-test-cluster [--members N]

Starts a cluster for tests on free ports of this machine, and prints one line of JSON
once every member is ready:

  {"endpoints":["http://127.0.0.1:40001","http://127.0.0.1:40002","http://127.0.0.1:40003"]}

The cluster stops, and its data is removed, when standard input closes or a signal arrives.
Start it with a pipe as its standard input: the pipe closes when your process exits or is killed.

  --members N   number of members (default: 3)
  -h, --help    print this text
`

export async function runTestCluster(argv: readonly string[]): Promise<never> {
  keepStreamFlags(sharedOutputStream)
  try {
    const { members, help } = readArguments(argv)
    if (help) process.stdout.write(HELP)
    else await runUntilEnd(members)
  } catch (error) {
    process.stderr.write(`etcd-test-cluster: ${(error as Error).message}\n`)
    return exitWhenFlushed(1)
  }
  return exitWhenFlushed(0)
}

function readArguments(argv: readonly string[]): { readonly members: number; readonly help: boolean } {
  const { values } = parseArgs({
    args: [...argv],
    options: {
      members: { type: 'string', default: '3' },
      help: { type: 'boolean', short: 'h', default: false },
    },
  })
  if (!/^[1-9]\d*$/.test(values.members))
    throw new RangeError(`--members must be a positive integer, not "${values.members}"`)
  return { members: Number(values.members), help: values.help }
}

async function runUntilEnd(members: number): Promise<void> {
  let isEnding = false
  // `process.stdout` would block on a stopped terminal, and the exit would wait for it on a full pipe.
  const output = sharedOutputStream(1)
  const ended = new Promise<void>((resolve) => {
    const end = (): void => {
      isEnding = true
      resolve()
    }
    process.stdin.once('end', end).on('error', end).resume()
    output.on('error', end) // the parent has closed the pipe
    // `once` restores the default action, so a second signal kills the process immediately.
    for (const signal of exitSignals()) process.once(signal, end)
  })
  const cluster = await startCluster({ members })
  if (!isEnding) output.write(`${JSON.stringify({ endpoints: cluster.endpoints })}\n`)
  await ended
  await cluster.close()
}
