/** What befalls the store of a cluster in operation, and what programs must be ready for. */
import { ApiError, etcdserverpb } from '@etcd-ts/api'
import type { MemberParts } from '../member/parts.ts'

const { AlarmAction, AlarmType } = etcdserverpb

/** Ends all leases, as the leader does with those that nobody has renewed. */
export async function expireLeases({ lessor, proposer }: MemberParts): Promise<void> {
  const expire = async (id: bigint): Promise<void> => {
    try {
      await proposer.proposeAndWait({ leaseRevoke: { ID: id } })
    } catch (error) {
      if (!(error instanceof ApiError && error.reason === 'leaseNotFound')) throw error
    }
  }
  await Promise.all(lessor.list().map(({ id }) => expire(id)))
}

/** Forgets the history up to now. */
export async function compact({ store, proposer }: MemberParts): Promise<void> {
  await proposer.compaction(store.revision)
}

/** Sets off the alarm of a database that has reached its quota. */
export async function raiseNoSpaceAlarm({ memberId, proposer }: MemberParts): Promise<void> {
  await proposer.alarm({ action: AlarmAction.ACTIVATE, memberID: memberId, alarm: AlarmType.NOSPACE })
}

/** Turns such alarms off, whichever member has set them off. */
export async function clearNoSpaceAlarm({ alarms, proposer }: MemberParts): Promise<void> {
  for (const alarm of alarms.list(AlarmType.NOSPACE))
    await proposer.alarm({ action: AlarmAction.DEACTIVATE, ...alarm })
}
