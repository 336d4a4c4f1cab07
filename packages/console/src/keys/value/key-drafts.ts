import { bytesOf } from '@etcd-ts/api'
import { ConflictError, type Entry, type Missing } from '@etcd-ts/client/web'
import { changeCommands } from '../../commands/key-commands.ts'
import { commandTarget, request } from '../../session/session.ts'
import { Drafts } from './drafts.ts'
import type { Found } from './entry.ts'

export const drafts = new Drafts<Found>({
  write: async (key, value, { revision, lease }) => {
    try {
      return await request((etcd) => etcd.put(key, value, { ifRevision: revision, keepLease: lease !== 0n }))
    } catch (error) {
      if (!(error instanceof ConflictError)) throw error
      return { conflict: entryOf(error.current as Entry | Missing) }
    }
  },
  commandsFor: (key, value, { revision }) => changeCommands(commandTarget(), key, value, revision),
})

function entryOf(entry: Entry | Missing): Found {
  return entry.value === undefined ? entry : { ...entry, value: bytesOf(entry.value) }
}
