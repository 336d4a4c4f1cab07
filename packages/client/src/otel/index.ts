/**
 * The entry point `etcd-ts/otel`. It shares no state with the client, and hears of calls through Node's tracing
 * channels, so it covers every copy of the client in the process.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import {
  type Attributes,
  type Span,
  SpanKind,
  SpanStatusCode,
  context,
  metrics,
  propagation,
  trace,
} from '@opentelemetry/api'
import type { CallTrace } from '../core/call-trace.ts'
import { defaultClock } from '../core/clock.ts'

/** The options of `instrument`. */
export interface InstrumentOptions {
  /** Adds the first 1,024 bytes of each request's key to its span, as `etcd.key`. Default: false. */
  readonly recordKeys?: boolean | undefined
}

const KEY_BYTES_MAX = 1024
/** One such stream serves many callers, so it belongs to the trace of none. */
const SHARED_STREAMS = ['Watch', 'LeaseKeepAlive']

/**
 * Records a span for each call and stream of all clients, and the histogram `db.client.operation.duration` for each call,
 * and passes the trace on to the member. Call it once, after the OpenTelemetry SDK has started.
 *
 * @returns a function that stops it
 */
export function instrument({ recordKeys = false }: InstrumentOptions = {}): () => void {
  const tracer = trace.getTracer('etcd-ts')
  const durations = metrics.getMeter('etcd-ts').createHistogram('db.client.operation.duration', {
    description: 'Duration of database client operations.',
    unit: 's',
    advice: { explicitBucketBoundaries: [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10] },
  })
  const open = new WeakMap<CallTrace, { readonly span: Span; readonly startMs: number }>()

  const start = (call: CallTrace): void => {
    const name = operationOf(call)
    const span = tracer.startSpan(name, {
      kind: SpanKind.CLIENT,
      root: SHARED_STREAMS.includes(name),
      attributes: attributesOf(call),
    })
    if (recordKeys && call.key !== undefined)
      span.setAttribute('etcd.key', Buffer.from(call.key).toString('utf8', 0, KEY_BYTES_MAX))
    propagation.inject(trace.setSpan(context.active(), span), call.metadata)
    open.set(call, { span, startMs: defaultClock.monotonicMs() })
  }
  const end = (call: CallTrace, isUnary: boolean): void => {
    const started = open.get(call)
    if (started === undefined) return
    const attributes = attributesOf(call)
    if (call.error !== undefined) started.span.setStatus({ code: SpanStatusCode.ERROR })
    started.span.setAttributes(attributes).end()
    if (isUnary) durations.record((defaultClock.monotonicMs() - started.startMs) / 1000, attributes)
  }

  const listeners = ['call', 'stream'].flatMap((kind): [string, (call: unknown) => void][] => [
    [`tracing:etcd-ts:${kind}:start`, (call) => start(call as CallTrace)],
    [`tracing:etcd-ts:${kind}:asyncEnd`, (call) => end(call as CallTrace, kind === 'call')],
  ])
  for (const [name, listener] of listeners) subscribe(name, listener)
  return () => listeners.forEach(([name, listener]) => unsubscribe(name, listener))
}

function operationOf({ path }: CallTrace): string {
  return path.slice(path.lastIndexOf('/') + 1)
}

/** By the conventions for database clients. An error's message is left out, because it may name a key. */
function attributesOf(call: CallTrace): Attributes {
  const [, host, port] = /^\[?(.+?)\]?(?::(\d+))?$/.exec(call.endpoint ?? '') ?? []
  const { name, code, reason } = (call.error ?? {}) as { name?: string; code?: number; reason?: string }
  return {
    'db.system.name': 'etcd',
    'db.operation.name': operationOf(call),
    ...(host !== undefined && { 'server.address': host }),
    ...(port !== undefined && { 'server.port': Number(port) }),
    ...(name !== undefined && { 'error.type': reason ?? name }),
    ...(code !== undefined && { 'db.response.status_code': String(code) }),
  }
}
