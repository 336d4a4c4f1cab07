import type { ServerConfig } from '../common/config/index.ts'
import type { AlarmOrigins } from '../state-machine/quota/alarm-origins.ts'
import type { Defragmenter } from '../state-machine/quota/defragmenter.ts'
import type { DiskGuard } from '../state-machine/quota/disk-guard.ts'
import type { MemberSpace } from './peer-view.ts'
import type { SpaceAlarm } from '../state-machine/quota/space-alarm.ts'
import type { MaintenanceTurn } from './maintenance-turn.ts'

export interface OwnSpaceParts {
  readonly config: Pick<ServerConfig, 'autoDisarmNospace'>
  readonly applier: { readonly consistentIndex: number }
  readonly spaceAlarm: Pick<SpaceAlarm, 'hasRoom'>
  readonly alarmOrigins: AlarmOrigins
  readonly defragmenter: Pick<Defragmenter, 'isBusy'>
  readonly turn: Pick<MaintenanceTurn, 'hasClaim'>
  readonly diskGuard: Pick<DiskGuard, 'problem'>
}

export function ownSpace(parts: OwnSpaceParts): MemberSpace {
  const { config, applier, spaceAlarm, alarmOrigins, defragmenter, turn, diskGuard } = parts
  return {
    allowsDisarm: config.autoDisarmNospace,
    hasRoom: spaceAlarm.hasRoom(),
    origins: { index: applier.consistentIndex, members: [...alarmOrigins.byQuota] },
    isDefragmenting: defragmenter.isBusy || turn.hasClaim('defragmentation'),
    isDiskFull: diskGuard.problem !== undefined,
  }
}
