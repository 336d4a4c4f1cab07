/** Draws time series with uPlot. This module is loaded on demand, so that it does not delay the first page. */
import uPlot from 'uplot'
import { timeOfDay } from '../../words/amounts.ts'
import { language } from '../../words/words.ts'
import { type Line, type Unit, units } from './line.ts'

export interface Plot {
  show(lines: readonly Line[]): void
  destroy(): void
}

export interface PlotOptions {
  readonly unit: Unit
  /** Their number and styles are fixed. `show` replaces their points. */
  readonly lines: readonly Line[]
  /** Called with the time under the pointer in this or any other chart, and with undefined when the pointer leaves. */
  readonly onPoint: (atMs: number | undefined) => void
}

/** A member that has just started still gets a time axis of this length. */
const SPAN_MIN_MS = 60_000

/** uPlot's `JoinNullMode.Expand`: a gap also covers the times of the other lines' samples next to it. */
const EXPAND_GAPS = 2

const FONT_PX = 12
const minutes = new Intl.DateTimeFormat(language, { timeStyle: 'short', hourCycle: 'h23' })
const TICKS_MS = [15, 30, 60, 120, 300, 600, 900, 1800, 3600].map((seconds) => seconds * 1000)

/** Fills `host` with a chart that follows its size and the color scheme. */
export function createPlot(host: HTMLElement, { unit, lines, onPoint }: PlotOptions): Plot {
  const sizeOfHost = (): { width: number; height: number } => ({
    width: host.clientWidth,
    height: host.clientHeight,
  })
  const color = (token: string) => (): string => colorOf(host, `var(--${token})`)
  const axis = {
    stroke: color('text-soft'),
    font: `${FONT_PX}px ${getComputedStyle(host).fontFamily}`,
    ticks: { show: false },
  }
  const { format, axisMin } = units[unit]
  const options: uPlot.Options = {
    ...sizeOfHost(),
    ms: 1,
    padding: [8, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, sync: { key: 'history' }, points: { size: 7 } },
    hooks: { setCursor: [({ cursor: { idx }, data }) => onPoint(data[0][idx ?? -1])] },
    scales: {
      x: { range: (_, first, last) => [Math.min(first, last - SPAN_MIN_MS), last] },
      y: { range: (_, __, max) => uPlot.rangeNum(0, Math.max(max, axisMin), 0.1, true) },
    },
    axes: [
      {
        ...axis,
        size: 24,
        space: 72,
        incrs: TICKS_MS,
        grid: { show: false },
        values: (_, ticks, __, ___, stepMs) =>
          ticks.map((atMs) => (stepMs < 60_000 ? timeOfDay(atMs) : minutes.format(atMs))),
      },
      {
        ...axis,
        size: (_, labels: string[] | null) =>
          0.6 * FONT_PX * Math.max(2, ...(labels ?? []).map(({ length }) => length)) + 12,
        space: 24,
        grid: { stroke: color('line'), width: 1 },
        values: (_, ticks) => ticks.map((value) => (value === 0 ? '0' : format(value))),
      },
    ],
    series: [
      {},
      ...lines.map(({ style }): uPlot.Series => {
        if (style === 'limit')
          return { stroke: color('text-soft'), width: 1, dash: [4, 4], points: { show: false } }
        const stroke = color(`series-${style}`)

        return { stroke, width: 1.5, points: { show: false, filter: loneSamples, size: 4, fill: stroke } }
      }),
    ],
  }
  const plot = new uPlot(options, aligned(lines), host)
  const resized = new ResizeObserver(() => plot.setSize(sizeOfHost()))
  resized.observe(host)
  const scheme = matchMedia('(prefers-color-scheme: dark)')
  const redraw = (): void => plot.redraw()
  scheme.addEventListener('change', redraw)
  return {
    show: (next) => plot.setData(aligned(next)),
    destroy: () => {
      scheme.removeEventListener('change', redraw)
      resized.disconnect()
      plot.destroy()
    },
  }
}

/** The indexes of the samples between two gaps, which get a dot because they have no line. */
function loneSamples({ data }: uPlot, series: number): number[] {
  // Undefined marks the time of another line's sample, and null a gap.
  const own = Array.from(data[series]!, (value, index) => ({ value, index })).filter(
    ({ value }) => value !== undefined,
  )
  const hasValue = (at: number): boolean => typeof own[at]?.value === 'number'
  return own
    .filter((_, at) => hasValue(at) && !hasValue(at - 1) && !hasValue(at + 1))
    .map(({ index }) => index)
}

/** Puts the lines on one time axis. Each member takes its samples at its own times. */
function aligned(lines: readonly Line[]): uPlot.AlignedData {
  return uPlot.join(
    lines.map(({ points }) => [points.map(({ atMs }) => atMs), points.map(({ value }) => value ?? null)]),
    lines.map(() => [0, EXPAND_GAPS]),
  )
}

/** Resolves a CSS color for a canvas, which knows neither variables nor `light-dark()`. */
function colorOf(host: HTMLElement, color: string): string {
  host.style.color = color
  return getComputedStyle(host).color
}
