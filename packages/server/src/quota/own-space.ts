import type { ServerConfig } from '../config/index.ts'
import type { AlarmOrigins } from './alarm-origins.ts'
import type { Defragmenter } from './defragmenter.ts'
import type { DiskGuard } from './disk-guard.ts'
import type { MemberSpace } from './peer-space.ts'
import type { SpaceAlarm } from './space-alarm.ts'

export interface OwnSpaceParts {
  readonly config: Pick<ServerConfig, 'autoDisarmNospace'>
  readonly applier: { readonly consistentIndex: number }
  readonly spaceAlarm: Pick<SpaceAlarm, 'hasRoom'>
  readonly alarmOrigins: AlarmOrigins
  readonly defragmenter: Pick<Defragmenter, 'isBusy'>
  readonly diskGuard: Pick<DiskGuard, 'problem'>
}

export function ownSpace(parts: OwnSpaceParts): MemberSpace {
  const { config, applier, spaceAlarm, alarmOrigins, defragmenter, diskGuard } = parts
  return {
    allowsDisarm: config.autoDisarmNospace,
    hasRoom: spaceAlarm.hasRoom(),
    origins: { index: applier.consistentIndex, members: [...alarmOrigins.byQuota] },
    isDefragmenting: defragmenter.isBusy,
    isDiskFull: diskGuard.problem !== undefined,
  }
}
