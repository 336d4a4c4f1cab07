import { dataPaths, findV2Content } from '@etcd-ts/data-dir'
import type { Command, Invocation } from '../../cli/command.ts'
import { ExitCode, ExitError } from '../../process/exit.ts'

export const check: Command = {
  name: 'check',
  use: 'check',
  short: 'Checks a data directory',
  commands: [{ name: 'v2store', load: () => Promise.resolve(v2store) }],
}

const v2store: Command = {
  name: 'v2store',
  use: 'v2store',
  short: 'Checks for v2 data, which etcd 3.6 does not accept',
  flags: [
    { name: 'data-dir', type: 'string', required: true, usage: 'data directory of a member' },
    { name: 'wal-dir', type: 'string', usage: 'WAL directory of the member, if separate' },
  ],
  run,
}

async function run({ flags, io }: Invocation): Promise<void> {
  const { inStore, inLog } = findV2Content(dataPaths(flags.text('data-dir'), flags.text('wal-dir')))
  if (inStore && inLog) throw found('custom v2 content in both v2store and WAL records')
  if (inStore) throw found('custom content in v2store')
  if (inLog) throw found('custom v2 content in WAL records')
  io.out('No custom content found in both v2store and WAL records.\n')
}

function found(what: string): ExitError {
  return new ExitError(ExitCode.Error, `detected ${what}`)
}
