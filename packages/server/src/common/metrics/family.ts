import type { Histogram } from './histogram.ts'
import type { Labels } from './labelled-values.ts'
import type { Counters } from './counters.ts'

export interface Sample {
  readonly labels: Labels
  readonly value: number
  /** Overrides the family name, for the `_bucket`, `_sum` and `_count` series of a histogram. */
  readonly metricName?: string
}

/** A metric family: its metadata, and a function that reads its samples from the counters. */
export interface Family {
  readonly name: string
  readonly type: 'counter' | 'gauge' | 'histogram'
  readonly help: string
  readonly read: (metrics: Counters) => readonly Sample[]
}

const NONE: Labels = {}
type Read<T> = (metrics: Counters) => T

export function counter(name: string, help: string, read: Read<number>): Family {
  return { name, help, type: 'counter', read: (metrics) => [{ labels: NONE, value: read(metrics) }] }
}

export function gauge(name: string, help: string, read: Read<number | boolean>): Family {
  return { name, help, type: 'gauge', read: (metrics) => [{ labels: NONE, value: Number(read(metrics)) }] }
}

/** A gauge with the constant value 1 that carries its data in a label. It has no sample while that is empty. */
export function info(name: string, help: string, label: string, read: Read<string>): Family {
  const one = (text: string): readonly Sample[] =>
    text === '' ? [] : [{ labels: { [label]: text }, value: 1 }]
  return { name, help, type: 'gauge', read: (metrics) => one(read(metrics)) }
}

export function labelled(
  type: 'counter' | 'gauge',
  name: string,
  help: string,
  read: Read<readonly Sample[]>,
): Family {
  return { name, help, type, read }
}

export function histogram(name: string, help: string, read: Read<Histogram>): Family {
  return histograms(name, help, (metrics) => [{ labels: NONE, histogram: read(metrics) }])
}

export function histograms(
  name: string,
  help: string,
  read: Read<readonly { readonly labels: Labels; readonly histogram: Histogram }[]>,
): Family {
  return {
    name,
    help,
    type: 'histogram',
    read: (metrics) => read(metrics).flatMap((child) => parts(name, child.labels, child.histogram)),
  }
}

/** Formats a bucket bound as Go does. Queries aggregate by the `le` string, so it must match in a mixed cluster. */
function boundText(bound: number): string {
  return bound < 1e6 ? String(bound) : bound.toExponential().replace(/\+(\d)$/, '+0$1')
}

function parts(name: string, labels: Labels, { bounds, counts, unpublished, sum }: Histogram): Sample[] {
  const samples: Sample[] = []
  let count = 0
  for (const [index, own] of counts.entries()) {
    count += own
    if (index < unpublished) continue
    const le = index < bounds.length ? boundText(bounds[index]!) : '+Inf'
    samples.push({ metricName: `${name}_bucket`, labels: { le, ...labels }, value: count })
  }
  samples.push(
    { metricName: `${name}_sum`, labels, value: sum },
    { metricName: `${name}_count`, labels, value: count },
  )
  return samples
}
