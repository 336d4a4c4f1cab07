import type { Command } from '../../cli/command.ts'
import { restoreFlags, statusFlags } from '../../files/snapshot-flags.ts'
import { restoreFromFile } from '../../files/snapshot-restore.ts'
import { printSnapshotStatus } from '../../files/snapshot-status.ts'
import { badArguments } from '../../process/exit.ts'

export const snapshot: Command = {
  name: 'snapshot',
  use: 'snapshot',
  short: 'Inspects and restores snapshots',
  commands: [
    { name: 'restore', load: () => Promise.resolve(restore) },
    { name: 'save', load: () => Promise.resolve(save), isHidden: true },
    { name: 'status', load: () => Promise.resolve(status) },
  ],
}

const restore: Command = {
  name: 'restore',
  use: 'restore <filename> --data-dir {output dir} [options]',
  argumentsMax: 'checked',
  short: 'Restores a snapshot or a continuous backup into a new data directory',
  flags: restoreFlags,
  run: restoreFromFile,
}

/** Exists so that a script that calls it fails, instead of printing the help and exiting with 0. */
const save: Command = {
  name: 'save',
  use: 'save <filename>',
  argumentsMax: 'checked',
  short: 'Deprecated: use etcdctl snapshot save',
  run: ({ io }) => {
    io.err('Command "save" is deprecated, Use `etcdctl snapshot save` to download snapshot\n')
    return Promise.reject(badArguments('In order to download snapshot use: `etcdctl snapshot save ...`'))
  },
}

const status: Command = {
  name: 'status',
  use: 'status <filename>',
  argumentsMax: 'checked',
  short: 'Shows the hash, revision, key count and size of a snapshot file',
  flags: statusFlags,
  run: printSnapshotStatus,
}
