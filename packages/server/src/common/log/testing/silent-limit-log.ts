import { LimitLog } from '../limit-log.ts'
import { silentLogger } from '../logger.ts'

export const silentLimitLog = new LimitLog(silentLogger, { monotonicMs: () => 0 })
