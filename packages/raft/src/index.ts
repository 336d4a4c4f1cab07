export { isPeerMessage } from './admission.ts'
export type { Effects, ReadResult, Warning, Write } from './effects.ts'
export { InvariantError } from './invariant.ts'
export { CHANGE_OVERRUN_MAX } from './leader/leader.ts'
export { type DriverLog, type LogPosition, RaftLog } from './log/raft-log.ts'
export type { Membership } from './membership.ts'
export {
  type ConfChange,
  ConfChangeType,
  type ConfState,
  type Entry,
  EntryType,
  type HardState,
  type Message,
  MessageType,
  NONE,
  type Snapshot,
  type SnapshotMetadata,
  emptyConfState,
  messageTypeName,
  newEntry,
  newMessage,
} from './messages.ts'
export type { Limits, RaftOptions, SavedState } from './options.ts'
export { Raft } from './raft.ts'
