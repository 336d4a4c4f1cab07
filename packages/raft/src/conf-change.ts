import { EntryType } from './messages.ts'

export const ConfChangeType = {
  ConfChangeAddNode: 0,
  ConfChangeRemoveNode: 1,
  ConfChangeUpdateNode: 2,
  ConfChangeAddLearnerNode: 3,
} as const
export type ConfChangeType = (typeof ConfChangeType)[keyof typeof ConfChangeType]

/** Whether a change uses a joint configuration, and how the group leaves it. */
export const ConfChangeTransition = {
  /** Uses a joint configuration only if the change needs one, and leaves it automatically. */
  ConfChangeTransitionAuto: 0,
  /** Always uses a joint configuration, and leaves it automatically. */
  ConfChangeTransitionJointImplicit: 1,
  /** Always uses a joint configuration, and leaves it when the application proposes an empty `ConfChangeV2`. */
  ConfChangeTransitionJointExplicit: 2,
} as const
export type ConfChangeTransition = (typeof ConfChangeTransition)[keyof typeof ConfChangeTransition]

/** Changes one member. `id` identifies the proposal to its proposer. A `nodeId` of 0n makes it a no-op. */
export interface ConfChange {
  id: bigint
  type: ConfChangeType
  nodeId: bigint
  context: Uint8Array | undefined
}

export interface ConfChangeSingle {
  type: ConfChangeType
  nodeId: bigint
}

export interface ConfChangeV2 {
  transition: ConfChangeTransition
  changes: ConfChangeSingle[]
  context: Uint8Array | undefined
}

export type AnyConfChange = ConfChange | ConfChangeV2

export function isConfChangeV2(change: AnyConfChange): change is ConfChangeV2 {
  return 'changes' in change
}

/** Returns the entry type for `change`. Members older than etcd 3.4 understand only `EntryConfChange`. */
export function confChangeEntryType(change: AnyConfChange): EntryType {
  return isConfChangeV2(change) ? EntryType.EntryConfChangeV2 : EntryType.EntryConfChange
}

export function toConfChangeV2(change: AnyConfChange): ConfChangeV2 {
  if (isConfChangeV2(change)) return change
  const { type, nodeId, context } = change
  return {
    transition: ConfChangeTransition.ConfChangeTransitionAuto,
    changes: [{ type, nodeId }],
    context,
  }
}

/** What applying a change does to the configuration. */
export type ConfChangeKind = 'simple' | 'enterJoint' | 'leaveJoint'

export function kindOfConfChange({ transition, changes }: ConfChangeV2): ConfChangeKind {
  const isAuto = transition === ConfChangeTransition.ConfChangeTransitionAuto
  if (isAuto && changes.length === 0) return 'leaveJoint'
  // Some multi-member changes (two learners, for example) would be safe without a joint configuration, but that
  // depends on the configuration they are applied to. A joint configuration is always safe.
  return !isAuto || changes.length > 1 ? 'enterJoint' : 'simple'
}

/** Whether the joint configuration that `change` enters is left without a further proposal. */
export function autoLeavesJoint({ transition }: ConfChangeV2): boolean {
  return transition !== ConfChangeTransition.ConfChangeTransitionJointExplicit
}
