/** Cluster-wide faults that `TestCluster` injects. Each goes through Raft, like the real event. */
import { ApiError, etcdserverpb } from '@etcd-ts/api'
import type { MemberParts } from '../parts.ts'

const { AlarmAction, AlarmType } = etcdserverpb

/** Revokes all leases, as the leader does when they expire. */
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

/** Compacts the history up to the current revision. */
export async function compact({ store, proposer }: MemberParts): Promise<void> {
  await proposer.compaction(store.revision)
}

/** Raises the alarm of a full database as an operator would, so that it stays although the members have room. */
export async function raiseNoSpaceAlarm({ memberId, proposer }: MemberParts): Promise<void> {
  await proposer.alarm({ action: AlarmAction.ACTIVATE, memberID: memberId, alarm: AlarmType.NOSPACE })
}

/** Clears the NOSPACE alarms of all members. */
export async function clearNoSpaceAlarm({ alarms, proposer }: MemberParts): Promise<void> {
  for (const alarm of alarms.list(AlarmType.NOSPACE))
    await proposer.alarm({ action: AlarmAction.DEACTIVATE, ...alarm })
}
