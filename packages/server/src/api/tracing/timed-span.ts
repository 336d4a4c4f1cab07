import type { Clock } from '@etcd-ts/platform'
import {
  type Attributes,
  type Context,
  ROOT_CONTEXT,
  type Span,
  type SpanOptions,
  type Tracer,
  trace,
} from '@opentelemetry/api'

/** What the spans of one call share. */
interface Timeline {
  readonly tracer: Tracer
  readonly clock: Clock
  /** The wall time at monotonic time 0. */
  readonly originMs: number
}

/**
 * A span on the monotonic clock. OpenTelemetry would round the start of each span to a millisecond, which is longer than
 * most stages take.
 */
export class TimedSpan {
  readonly span: Span
  readonly #timeline: Timeline

  constructor(
    timeline: Timeline,
    parent: Context,
    name: string,
    options: SpanOptions,
    startMs = timeline.clock.monotonicMs(),
  ) {
    this.#timeline = timeline
    this.span = timeline.tracer.startSpan(
      name,
      { ...options, startTime: timeline.originMs + startMs },
      parent,
    )
  }

  child(name: string, attributes: Attributes = {}, startMs?: number): TimedSpan {
    return new TimedSpan(
      this.#timeline,
      trace.setSpan(ROOT_CONTEXT, this.span),
      name,
      { attributes },
      startMs,
    )
  }

  end(endMs = this.#timeline.clock.monotonicMs()): void {
    this.span.end(this.#timeline.originMs + endMs)
  }
}
