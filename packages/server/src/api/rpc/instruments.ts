import type { CallContext, Method } from '@etcd-ts/grpc'
import { type Counters, clientCounter } from '../../common/metrics/index.ts'
import type { TracedCall, Tracing } from '../tracing/tracing.ts'
import { SlowRequestLog, type SlowRequestLogParts } from './slow-request-log.ts'

/** Counts a client's call, and starts to time and trace it. @returns undefined unless it is traced */
export type Instrument = (call: CallContext, requestBytes: number) => TracedCall | undefined
export type Instruments = Readonly<Record<Method['kind'], Instrument>>

export interface InstrumentParts extends SlowRequestLogParts {
  readonly metrics: Counters
  readonly tracing?: Tracing | undefined
}

export function callInstruments(parts: InstrumentParts): Instruments {
  const { metrics, tracing, clock } = parts
  const countUnary = clientCounter('unary', metrics.server.clientRequests)
  const countStream = clientCounter('stream', metrics.server.clientRequests)
  const slowLog = new SlowRequestLog(parts)
  return {
    unary(call, requestBytes) {
      countUnary(call)
      const startMs = clock.monotonicMs()
      const traced = tracing?.start(call)
      call.onEnded = (code) => {
        traced?.end(code)
        slowLog.ended(call, requestBytes, clock.monotonicMs() - startMs)
      }
      return traced
    },
    stream(call) {
      countStream(call)
      const traced = tracing?.start(call)
      call.onEnded = traced?.end
      return traced
    },
  }
}
