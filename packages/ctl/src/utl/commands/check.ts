import { checkData, dataPaths, findV2Content, lockMember } from '@etcd-ts/data-dir'
import { printable } from '@etcd-ts/platform/terminal'
import type { Command, Invocation } from '../../cli/command.ts'
import { waitUntilStopped } from '../../files/wait-until-stopped.ts'
import { ExitCode, ExitError } from '../../process/exit.ts'

export const check: Command = {
  name: 'check',
  use: 'check',
  short: 'Checks a data directory',
  commands: [
    { name: 'data', load: () => Promise.resolve(data) },
    { name: 'v2store', load: () => Promise.resolve(v2store) },
  ],
}

const directoryFlags: Command['flags'] = [
  { name: 'data-dir', type: 'string', required: true, usage: 'data directory of a member' },
  { name: 'wal-dir', type: 'string', usage: 'WAL directory of the member, if separate' },
]

const data: Command = {
  name: 'data',
  use: 'data',
  short: "Verifies the checksums of a stopped member's database and WAL",
  flags: directoryFlags,
  run: runData,
}

async function runData({ flags, io }: Invocation): Promise<void> {
  const paths = dataPaths(flags.text('data-dir'), flags.text('wal-dir'))
  await waitUntilStopped(flags, paths.dataDir)
  const lock = lockMember(paths)
  const { problems, hasChecksums } = await checkData(paths).finally(() => lock.release())
  for (const problem of problems) io.out(`${printable(problem)}\n`)
  if (problems.length > 0) throw found('corruption; docs/operations/recovery.md says what to do')
  io.out(`No corruption found${hasChecksums ? '' : ', but the database has no checksums'}.\n`)
}

const v2store: Command = {
  name: 'v2store',
  use: 'v2store',
  short: 'Checks for v2 data, which etcd 3.6 does not accept',
  flags: directoryFlags,
  run: runV2Store,
}

async function runV2Store({ flags, io }: Invocation): Promise<void> {
  const { inStore, inLog } = findV2Content(dataPaths(flags.text('data-dir'), flags.text('wal-dir')))
  if (inStore && inLog) throw found('custom v2 content in both v2store and WAL records')
  if (inStore) throw found('custom content in v2store')
  if (inLog) throw found('custom v2 content in WAL records')
  io.out('No custom content found in both v2store and WAL records.\n')
}

function found(what: string): ExitError {
  return new ExitError(ExitCode.Error, `detected ${what}`)
}
