import { etcdserverpb, hexId } from '@etcd-ts/api'
import { type Clock, messageOf } from '@etcd-ts/platform'
import { type Entry, EntryType } from '@etcd-ts/raft'
import type { Logger } from '../common/log/index.ts'
import { ProposalField } from '../consensus/raft/entry-codec.ts'
import type { Proposer } from '../consensus/raft/proposer.ts'
import type { RaftLoop } from '../consensus/raft/raft-loop.ts'
import { QUOTA_REQUESTER, changesNoSpace } from '../state-machine/quota/alarm-origins.ts'
import { type OwnSpaceParts, ownSpace } from './own-space.ts'
import { type PeerReport, type PeerReportParts, peersSpace } from './peer-view.ts'

const { AlarmAction, AlarmType } = etcdserverpb

/** All members must have room in this many checks in a row, so that a brief dip in size does not make the alarm flap. */
const CHECKS_WITH_ROOM = 4

const DISARM = "once all members have room, run 'etcdctl alarm disarm'"

/** Why an alarm stays, with the most lasting reason first. `isFinal`: only an operator can end it. */
const obstacles = {
  notByQuota: {
    isFinal: true,
    reason: 'an operator or a member of etcd raised it, or its origin is unknown',
    advice: DISARM,
  },
  unsupported: {
    isFinal: true,
    reason: 'a member runs etcd or an earlier etcd-ts, which does not report its room',
    advice: `${DISARM}; such a member needs 'etcdctl defrag' after a compaction`,
  },
  turnedOff: { isFinal: true, reason: 'a member runs with --auto-disarm-nospace=false', advice: DISARM },
  unreachable: {
    isFinal: false,
    reason: 'a member is unreachable or behind, so its room is unknown',
    advice: `start or remove that member; or, ${DISARM}`,
  },
  full: {
    isFinal: false,
    reason: 'a member has too little room',
    advice:
      "see what fills the store with 'etcdctl du', delete keys if necessary, and run 'etcdctl compaction REVISION'; the alarm is then disarmed automatically",
  },
} as const

interface Obstacle {
  readonly kind: keyof typeof obstacles
  readonly memberId: bigint
}

export interface AutoDisarmParts extends OwnSpaceParts, PeerReportParts {
  readonly alarms: { readonly noSpace: boolean; list(type: number): etcdserverpb.AlarmMember[] }
  readonly loop: Pick<RaftLoop, 'isLeader' | 'term' | 'appliedIndex' | 'lastIndex' | 'logEntries'>
  readonly proposer: Pick<Proposer, 'proposeAsLeader'>
  readonly spaceCheckMs: number
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Disarms the NOSPACE alarms that a quota has raised, once all members have had room for a while.
 *
 * During an alarm every member polls the others, so that each can say why it stays, and a new leader can continue at
 * once. Only the leader proposes, and its entry is the one of `etcdctl alarm disarm`.
 */
export class AutoDisarm {
  readonly #parts: AutoDisarmParts
  #checksWithRoom = 0
  #obstacle: Obstacle | undefined

  constructor(parts: AutoDisarmParts) {
    this.#parts = parts
  }

  /** Whether the NOSPACE alarm of this member will end without an operator, once all members are up and have room. */
  willDisarm(memberId: bigint): boolean {
    const { config, alarmOrigins } = this.#parts
    const isBlocked = this.#obstacle !== undefined && obstacles[this.#obstacle.kind].isFinal
    return config.autoDisarmNospace && alarmOrigins.byQuota.has(memberId) && !isBlocked
  }

  /** Runs until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { config, alarms, clock, spaceCheckMs } = this.#parts
    if (!config.autoDisarmNospace) return
    while (await clock.sleep(spaceCheckMs, signal)) {
      if (alarms.noSpace) await this.#check(signal)
      else {
        this.#checksWithRoom = 0
        this.#obstacle = undefined
      }
    }
  }

  async #check(signal: AbortSignal): Promise<void> {
    const { memberId, alarmOrigins } = this.#parts
    const { changedIndex } = alarmOrigins
    const peers = await peersSpace(this.#parts)
    if (signal.aborted || alarmOrigins.changedIndex !== changedIndex) {
      // The responses may describe other alarms.
      this.#checksWithRoom = 0
      return
    }
    for (const { space } of peers) if (typeof space !== 'string') alarmOrigins.learn(space.origins)
    const obstacle = this.#findObstacle([{ id: memberId, space: ownSpace(this.#parts) }, ...peers])
    if (obstacle !== undefined && obstacle.kind !== this.#obstacle?.kind) this.#explain(obstacle)
    this.#obstacle = obstacle
    this.#checksWithRoom = obstacle === undefined ? this.#checksWithRoom + 1 : 0
    if (this.#checksWithRoom >= CHECKS_WITH_ROOM) await this.#disarm()
  }

  #findObstacle(members: readonly PeerReport[]): Obstacle | undefined {
    const { alarms, alarmOrigins } = this.#parts
    if (alarmOrigins.byQuota.size === 0)
      return { kind: 'notByQuota', memberId: alarms.list(AlarmType.NOSPACE)[0]!.memberID }
    const kindOf = ({ space }: PeerReport): Obstacle['kind'] | undefined => {
      if (typeof space === 'string') return space
      if (!space.allowsDisarm) return 'turnedOff'
      // It has yet to apply the writes that led to the alarm.
      if (space.origins.index < alarmOrigins.changedIndex) return 'unreachable'
      return space.hasRoom ? undefined : 'full'
    }
    for (const kind of ['unsupported', 'turnedOff', 'unreachable', 'full'] as const) {
      const member = members.find((other) => kindOf(other) === kind)
      if (member !== undefined) return { kind, memberId: member.id }
    }
    return undefined
  }

  #explain({ kind, memberId }: Obstacle): void {
    const { reason, advice } = obstacles[kind]
    this.#parts.logger.warn('the NOSPACE alarm stays', { reason, 'member-id': hexId(memberId), advice })
  }

  async #disarm(): Promise<void> {
    const { loop, proposer, alarmOrigins, logger } = this.#parts
    // The entries are appended synchronously with this check, so no operator's alarm can get in between.
    if (!loop.isLeader || this.#hasUnappliedChange()) return
    this.#checksWithRoom = 0
    const ids = [...alarmOrigins.byQuota]
    const disarm = (memberID: bigint): Promise<unknown> => {
      const alarm = { action: AlarmAction.DEACTIVATE, memberID, alarm: AlarmType.NOSPACE }
      return proposer.proposeAsLeader(loop.term, { alarm }, QUOTA_REQUESTER)
    }
    try {
      await Promise.all(ids.map(disarm))
      logger.info('disarmed the NOSPACE alarm, because all members have room again', {
        'alarm-member-ids': ids.map((id) => hexId(id)).join(),
      })
    } catch (error) {
      logger.warn('failed to disarm alarm', { alarm: 'NOSPACE', error: messageOf(error) })
    }
  }

  #hasUnappliedChange(): boolean {
    const { loop } = this.#parts
    if (loop.appliedIndex === loop.lastIndex) return false
    return loop.logEntries(loop.appliedIndex + 1, loop.lastIndex).some(isNoSpaceChange)
  }
}

function isNoSpaceChange({ type, data }: Entry): boolean {
  if (type !== EntryType.EntryNormal || data === undefined) return false
  if ((data[0] ?? 0) >> 3 !== ProposalField.alarm) return false
  return changesNoSpace(etcdserverpb.InternalRaftRequest.decode(data).alarm!)
}
