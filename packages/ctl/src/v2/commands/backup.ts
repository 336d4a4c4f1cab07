import { messageOf } from '@etcd-ts/platform/error-texts'
import type { Io } from '../../process/io.ts'
import type { Command } from '../command.ts'
import { ExitCode, Failure } from '../failure.ts'

export const backup: Command = {
  name: 'backup',
  usage: 'copies a data directory without its cluster membership',
  argsUsage: ' ',
  flags: [
    { names: ['data-dir'], type: 'string', usage: 'data directory of a member' },
    { names: ['wal-dir'], type: 'string', usage: 'WAL directory of the member, if separate' },
    { names: ['backup-dir'], type: 'string', usage: 'data directory to create' },
    { names: ['backup-wal-dir'], type: 'string', usage: 'WAL directory to create, if separate' },
    { names: ['with-v3'], type: 'bool', usage: 'also copy the v3 data; the member must be stopped' },
  ],
  async run({ flags, io }) {
    const note = (text: string): void => logLine(io, text)
    try {
      // The help lists this command on systems that cannot load LMDB, too.
      const { backUpMember, dataPaths } = await import('@etcd-ts/data-dir')
      await backUpMember({
        from: dataPaths(flags.text('data-dir'), flags.text('wal-dir')),
        to: dataPaths(flags.text('backup-dir'), flags.text('backup-wal-dir')),
        withV3: flags.bool('with-v3'),
        logger: { info: note, warn: note },
      })
    } catch (error) {
      note(messageOf(error))
      throw new Failure(ExitCode.BadArguments, '', { cause: error })
    }
  },
}

function logLine(io: Io, text: string): void {
  const now = new Date()
  const part = (value: number, digits = 2): string => String(value).padStart(digits, '0')
  const day = [now.getFullYear(), part(now.getMonth() + 1), part(now.getDate())].join('-')
  const time = [part(now.getHours()), part(now.getMinutes()), part(now.getSeconds())].join(':')
  io.err(`${day} ${time}.${part(now.getMilliseconds() * 1000, 6)} I | ${text}\n`)
}
