import type { Command } from '../../cli/command.ts'
import { restoreFlags, restoreFromFile } from '../../files/snapshot-restore.ts'

export const restore: Command = {
  name: 'restore',
  use: 'restore <filename> [options]',
  short: 'Restores a snapshot or a continuous backup into a new data directory',
  flags: restoreFlags,
  run: restoreFromFile,
}
