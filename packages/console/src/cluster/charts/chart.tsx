import { useEffect, useRef, useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { timeOfDay } from '../../words/amounts.ts'
import { words } from '../../words/words.ts'
import { type Line, type Unit, units } from './line.ts'
import type * as PlotLibrary from './plot.ts'
import type { Plot } from './plot.ts'

export interface ChartProps {
  readonly title: string
  /** What the values are, such as "per second". */
  readonly detail: string
  readonly unit: Unit
  readonly lines: readonly Line[]
}

/** A line chart. Its legend has the latest values, or those under the pointer. */
export function Chart({ title, detail, unit, lines }: ChartProps): VNode {
  const [pointedMs, setPointed] = useState<number | undefined>(undefined)
  const text = (value: number | undefined): string => (value === undefined ? '–' : units[unit].format(value))
  const summaries = lines.map((line) => words.lineSummary(line.name, text(valueAt(line)), text(peakOf(line))))
  return (
    <figure class="panel chart">
      <figcaption>
        <h3>{title}</h3>
        <span class="aside">{pointedMs === undefined ? detail : timeOfDay(pointedMs)}</span>
      </figcaption>
      <Canvas label={`${title} (${detail}). ${summaries.join(' ')}`} {...{ unit, lines, setPointed }} />
      <dl class="legend">
        {lines.map((line) => (
          <div key={line.name}>
            <dt class={`series-${line.style}`}>{line.name}</dt>
            <dd>{text(valueAt(line, pointedMs))}</dd>
          </div>
        ))}
      </dl>
    </figure>
  )
}

interface CanvasProps extends Pick<ChartProps, 'unit' | 'lines'> {
  /** The text alternative. */
  readonly label: string
  readonly setPointed: (atMs: number | undefined) => void
}

function Canvas({ label, unit, lines, setPointed }: CanvasProps): VNode {
  const host = useRef<HTMLDivElement>(null)
  const plot = useRef<Plot | undefined>(undefined)
  const [library, setLibrary] = useState<typeof PlotLibrary | 'missing' | undefined>(undefined)
  const isEmpty = lines.every(({ points }) => points.length === 0)
  useEffect(() => void import('./plot.ts').then(setLibrary, () => setLibrary('missing')), [])
  useEffect(() => {
    if (typeof library !== 'object' || isEmpty || host.current === null) return undefined
    const created = library.createPlot(host.current, { unit, lines, onPoint: setPointed })
    plot.current = created
    return () => {
      plot.current = undefined
      created.destroy()
    }
  }, [library, isEmpty, unit, lines.map(({ style }) => style).join()])
  useEffect(() => plot.current?.show(lines), [lines])
  if (library === 'missing') return <p class="aside">{label}</p>
  return <div ref={host} class="plot" role="img" aria-label={label} />
}

/** The value of the last point up to a time. */
function valueAt({ points }: Line, untilMs = Infinity): number | undefined {
  return points.findLast(({ atMs }) => atMs <= untilMs)?.value
}

function peakOf({ points }: Line): number | undefined {
  const values = points.flatMap(({ value }) => value ?? [])
  return values.length === 0 ? undefined : Math.max(...values)
}
