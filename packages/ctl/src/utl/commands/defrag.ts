import type { Command } from '../../cli/command.ts'
import { defragDirectory } from '../../files/defrag-directory.ts'
import { waitUntilStopped } from '../../files/wait-until-stopped.ts'
import { styleOf } from '../../output/style.ts'

export const defrag: Command = {
  name: 'defrag',
  use: 'defrag',
  short: "Defragments a stopped member's database to reclaim disk space",
  flags: [
    { name: 'data-dir', type: 'string', required: true, usage: 'data directory of a stopped member' },
    {
      name: 'discard-corrupt-revisions',
      type: 'bool',
      usage:
        'lose the revisions whose checksum is wrong, to save the rest of a single member without a backup',
    },
  ],
  run: async ({ flags, io }) => {
    const dataDir = flags.text('data-dir')
    const print = (line: string): void => io.out(`discarded: ${line}\n`)
    await waitUntilStopped(flags, dataDir)
    await defragDirectory(
      dataDir,
      styleOf(flags, io),
      flags.bool('discard-corrupt-revisions') ? print : undefined,
    )
  },
}
