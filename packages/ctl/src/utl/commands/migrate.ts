import { statSync } from 'node:fs'
import { quote, parseVersion } from '@etcd-ts/api'
import { dataPaths, migrateDatabase, ownDatabase } from '@etcd-ts/data-dir'
import type { Command, Invocation } from '../../cli/command.ts'
import { loggerOf } from '../../connection/logger.ts'
import { waitUntilStopped } from '../../files/wait-until-stopped.ts'
import { badArguments } from '../../process/exit.ts'
import { styleOf } from '../../output/style.ts'

const MINOR_MIN = 4

export const migrate: Command = {
  name: 'migrate',
  use: 'migrate',
  short: "Converts a stopped member's data directory for a given etcd version",
  notes: 'Use this to move from etcd-ts back to etcd. Both servers can start on the converted directory.',
  flags: [
    { name: 'data-dir', type: 'string', required: true, usage: 'data directory of a stopped member' },
    { name: 'wal-dir', type: 'string', usage: 'WAL directory of the member, if separate' },
    {
      name: 'target-version',
      type: 'string',
      required: true,
      usage: 'etcd version, from 3.4 to 3.7',
    },
    {
      name: 'force',
      type: 'bool',
      usage: 'migrate in spite of v2 data or unapplied entries, and lower the cluster version if necessary',
    },
  ],
  run,
}

async function run({ flags, io }: Invocation): Promise<void> {
  const minor = targetMinor(flags.text('target-version'))
  const paths = dataPaths(flags.text('data-dir'), flags.text('wal-dir'))
  if (styleOf(flags, io).statsDatabase) statSync(ownDatabase(paths))
  await waitUntilStopped(flags, paths.dataDir)
  // Imported lazily, because the server takes longer to load than all of etcdutl.
  const { replayCluster } = await import('@etcd-ts/server')
  await migrateDatabase(paths, {
    minor,
    force: flags.bool('force'),
    replay: replayCluster,
    logger: loggerOf(io),
  })
}

/** N of 3.N. @throws ExitError */
function targetMinor(version: string): number {
  const { major, minor = 0 } = (/^[\d.]+$/.test(version) ? parseVersion(`${version}.0`) : undefined) ?? {}
  if (major === undefined) {
    throw badArguments(`wrong target version format, expected "X.Y", got ${quote(version)}`)
  }
  if (major < 3 || (major === 3 && minor < MINOR_MIN)) {
    throw badArguments(`target version ${quote(version)} not supported. Minimal "3.${MINOR_MIN}"`)
  }
  if (major > 3)
    throw badArguments(`target version ${quote(version)} not supported. There is no such release`)
  return minor
}
