import { parseInteger } from '@etcd-ts/api'
import { clientCommand, onlyArgument } from '../connection/client-command.ts'

export const compaction = clientCommand({
  name: 'compaction',
  use: 'compaction [options] <revision>',
  argumentsMax: 'checked',
  short: 'Compacts the key history, discarding everything before a revision',
  flags: [
    { name: 'physical', type: 'bool', usage: 'wait until the history has been removed from the database' },
  ],
  parse: ({ args }) =>
    parseInteger(onlyArgument(args, 'compaction command needs 1 argument'), { base: 10, signed: true }),
  async call({ client, session, flags, io }, revision) {
    await client.kv.compact({ revision, physical: flags.bool('physical') }, session)
    io.out(`compacted revision ${revision}\n`)
  },
})
