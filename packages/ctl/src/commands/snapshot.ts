import type { Command } from '../cli/command.ts'
import { applyEnvironment } from '../connection/environment.ts'

/** The subcommands share little code, so each loads only its own. */
export const snapshot: Command = {
  name: 'snapshot',
  use: 'snapshot <subcommand>',
  short: 'Saves, inspects and restores snapshots',
  commands: [
    { name: 'save', load: async () => (await import('./snapshot-save.ts')).save },
    { name: 'restore', load: loadRestore },
    { name: 'status', load: loadStatus },
  ],
}

async function loadRestore(): Promise<Command> {
  const { restoreFlags } = await import('../files/snapshot-flags.ts')
  return {
    name: 'restore',
    use: 'restore <filename> [options]',
    argumentsMax: 'checked',
    short: 'Restores a snapshot or a continuous backup into a new data directory',
    flags: restoreFlags,
    run: async (invocation) => (await import('../files/snapshot-restore.ts')).restoreFromFile(invocation),
  }
}

async function loadStatus(): Promise<Command> {
  const { statusFlags } = await import('../files/snapshot-flags.ts')
  return {
    name: 'status',
    use: 'status <filename>',
    argumentsMax: 'checked',
    short: 'Shows the hash, revision, key count and size of a snapshot file',
    flags: statusFlags,
    async run(invocation) {
      applyEnvironment(invocation.flags, invocation.globals, invocation.io)
      await (await import('../files/snapshot-status.ts')).printSnapshotStatus(invocation)
    },
  }
}
