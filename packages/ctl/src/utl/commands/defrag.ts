import type { Command } from '../../cli/command.ts'
import { defragDirectory } from '../../files/defrag-directory.ts'
import { waitUntilStopped } from '../../files/wait-until-stopped.ts'

export const defrag: Command = {
  name: 'defrag',
  use: 'defrag',
  short: "Defragments a stopped member's database to reclaim disk space",
  flags: [{ name: 'data-dir', type: 'string', required: true, usage: 'data directory of a stopped member' }],
  run: async ({ flags }) => {
    const dataDir = flags.text('data-dir')
    await waitUntilStopped(flags, dataDir)
    await defragDirectory(dataDir)
  },
}
