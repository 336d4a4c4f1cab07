import type { Command } from '../../cli/command.ts'
import { restoreFlags, restoreFromFile } from '../../files/snapshot-restore.ts'
import { printSnapshotStatus } from '../../files/snapshot-status.ts'
import { badArguments } from '../../process/exit.ts'

export const snapshot: Command = {
  name: 'snapshot',
  use: 'snapshot',
  short: 'Inspects snapshot files and restores them',
  commands: [
    { name: 'restore', load: () => Promise.resolve(restore) },
    { name: 'save', load: () => Promise.resolve(save), isHidden: true },
    { name: 'status', load: () => Promise.resolve(status) },
  ],
}

const restore: Command = {
  name: 'restore',
  use: 'restore <filename> --data-dir {output dir} [options]',
  short: 'Creates the data directory of a new member from a snapshot file',
  flags: restoreFlags.map((flag) => (flag.name === 'data-dir' ? { ...flag, required: true } : flag)),
  run: restoreFromFile,
}

/** Without it, a script that calls it would get the help and no snapshot. */
const save: Command = {
  name: 'save',
  use: 'save <filename>',
  short: 'Refers to etcdctl, which can reach a running member',
  run: ({ io }) => {
    io.err('Command "save" is deprecated, Use `etcdctl snapshot save` to download snapshot\n')
    return Promise.reject(badArguments('In order to download snapshot use: `etcdctl snapshot save ...`'))
  },
}

const status: Command = {
  name: 'status',
  use: 'status <filename>',
  short: 'Shows hash, revision, number of keys and size of a snapshot file',
  run: printSnapshotStatus,
}
