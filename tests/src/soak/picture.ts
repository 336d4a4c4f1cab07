/** Draws the samples as an SVG with one chart per curve. */
import { CURVES, type Curve, type CurveName, type Sample, seriesOf } from './curves.ts'

/** The background is transparent, and these mid-tones have a contrast of at least 3:1 on white and on near-black. */
const INK = '#78818c'
const COLORS: Readonly<Record<string, string>> = {
  m1: '#2f81f7',
  m2: '#d9730d',
  m3: '#1a9e77',
  backup: '#b15fd6',
  clients: '#e0527a',
}

const COLUMNS = 2
const CELL = { width: 440, height: 170 }
/** The area of the curves in a cell. */
const PLOT = { left: 48, top: 26, width: 372, height: 116 }
const LEGEND_HEIGHT = 30

/** An axis: its labelled values, and the position of a value on it, from 0 to 1. */
interface Axis {
  readonly ticks: readonly number[]
  readonly share: (value: number) => number
}

/** @param minutes the planned length of the run */
export function drawPicture(samples: readonly Sample[], minutes: number): string {
  const width = COLUMNS * CELL.width
  const height = LEGEND_HEIGHT + Math.ceil(CURVES.length / COLUMNS) * CELL.height
  const charts = CURVES.map(([name, curve], i) => {
    const x = (i % COLUMNS) * CELL.width + PLOT.left
    const y = LEGEND_HEIGHT + Math.floor(i / COLUMNS) * CELL.height + PLOT.top
    return `<g transform="translate(${x} ${y})">\n${drawChart(samples, minutes, name, curve)}\n</g>`
  })
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}"` +
      ` font-family="system-ui, sans-serif" font-size="12" fill="${INK}">`,
    `<title>Memory, descriptors, file sizes and latency in a soak run of ${minutes} minutes</title>`,
    drawLegend(width),
    ...charts,
    '</svg>\n',
  ].join('\n')
}

function drawLegend(width: number): string {
  const entries = Object.entries(COLORS).map(([name, color], i) => {
    const x = PLOT.left + 74 * i
    return `<rect x="${x}" y="13" width="16" height="3" fill="${color}"/><text x="${x + 20}" y="19">${name}</text>`
  })
  const note = 'Time in minutes. Shaded: faults, with a mark for each.'
  return `${entries.join('\n')}\n<text x="${width - CELL.width + PLOT.left}" y="19">${note}</text>`
}

function drawChart(samples: readonly Sample[], minutes: number, name: CurveName, curve: Curve): string {
  const values = samples.flatMap(({ series }) => Object.values(series).flatMap((each) => each[name] ?? []))
  const highest = values.reduce((a, b) => Math.max(a, b), 1)
  const axis = curve.isLogarithmic ? logarithmicAxis(highest) : linearAxis(highest)
  const end = Math.max(minutes, samples.at(-1)?.minute ?? 0)
  const x = (minute: number): number => round((PLOT.width * minute) / end)
  const y = (value: number): number => round(PLOT.height * (1 - axis.share(value)))

  const lines = seriesOf(samples, name).map((series) => {
    const points = samples.map((sample) => sample.series[series]?.[name])
    // The line breaks where a member is down.
    const steps = points.map((value, i) =>
      value === undefined
        ? ''
        : `${points[i - 1] === undefined ? 'M' : 'L'}${x(samples[i]!.minute)} ${y(value)}`,
    )
    return `<path d="${steps.join('')}" fill="none" stroke="${COLORS[series]}" stroke-width="1.2" stroke-linejoin="round"/>`
  })
  const marks = samples.filter(({ faults }) => faults.length > 0).map(({ minute }) => `M${x(minute)} 0v4`)
  const faultsX = x(minutes / 2)
  return [
    `<text y="-8" font-size="13" font-weight="600">${curve.title}</text>`,
    `<rect x="${faultsX}" width="${round(PLOT.width - faultsX)}" height="${PLOT.height}" fill-opacity="0.12"/>`,
    `<path d="${marks.join('')}" stroke="${INK}"/>`,
    `<path d="${axis.ticks.map((tick) => `M0 ${y(tick)}h${PLOT.width}`).join('')}" stroke="${INK}" stroke-opacity="0.3"/>`,
    ...axis.ticks.map((tick) => `<text x="-6" y="${round(y(tick) + 4)}" text-anchor="end">${tick}</text>`),
    ...linearAxis(end, 6)
      .ticks.filter((tick) => tick <= end)
      .map((tick) => `<text x="${x(tick)}" y="${PLOT.height + 16}" text-anchor="middle">${tick}</text>`),
    ...lines,
  ].join('\n')
}

/** From zero, so that a flat curve looks flat, in steps of 1, 2 or 5 times a power of ten. */
function linearAxis(highest: number, stepsMax = 5): Axis {
  const power = 10 ** Math.floor(Math.log10(highest / stepsMax))
  const step = power * [1, 2, 5, 10].find((factor) => factor * power * stepsMax >= highest)!
  const steps = Math.ceil(highest / step)
  const ticks = Array.from({ length: steps + 1 }, (_, i) => Number((i * step).toPrecision(6)))
  return { ticks, share: (value) => value / (steps * step) }
}

/** From 1, in powers of ten. */
function logarithmicAxis(highest: number): Axis {
  const decades = Math.max(1, Math.ceil(Math.log10(highest)))
  const ticks = Array.from({ length: decades + 1 }, (_, i) => 10 ** i)
  return { ticks, share: (value) => Math.log10(Math.max(1, value)) / decades }
}

const round = (pixels: number): number => Math.round(10 * pixels) / 10
