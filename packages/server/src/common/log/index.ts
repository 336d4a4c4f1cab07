export { createBarrier } from './barrier.ts'
export { guardedClock } from './guarded-clock.ts'
export { LimitLog } from './limit-log.ts'
export {
  createLogger,
  silentLogger,
  writeNotes,
  type LogFields,
  type Logger,
  type RootLogger,
} from './logger.ts'
export { writeToTerminal } from './terminal.ts'
export { loggerInto, type ProgramLogger } from './program-logger.ts'
