import assert from 'node:assert/strict'

const LABEL = String.raw`\w+="(?:[^"\\]|\\["\\n])*"`
const LABELS = new RegExp(LABEL, 'g')
const SAMPLE = new RegExp(String.raw`^(\w+)(?:\{((?:${LABEL},?)*)\})? (\S+)$`)

/** One scrape of `/metrics`. */
export class Scrape {
  /** The type of each metric family: `counter`, `gauge`, `histogram` or `summary`. */
  readonly types = new Map<string, string>()
  /** Keyed by `name{label="value",…}` with the labels sorted, or by the name alone. */
  readonly values = new Map<string, number>()

  /** @throws AssertionError for a line that Prometheus would reject, or a duplicate series */
  constructor(text: string) {
    for (const line of text.split('\n')) {
      const [, family, type] = /^# TYPE (\w+) (\w+)$/.exec(line) ?? []
      if (family !== undefined) this.types.set(family, type!)
      if (line === '' || line.startsWith('#')) continue
      const [, name, labels = '', value] = SAMPLE.exec(line) ?? assert.fail(`invalid line: ${line}`)
      const sorted = (labels.match(LABELS) ?? []).toSorted().join(',')
      const series = sorted === '' ? name! : `${name}{${sorted}}`
      assert.ok(!this.values.has(series), `${series} is there twice`)
      this.values.set(series, Number(value))
    }
  }

  static async of(url: string): Promise<Scrape> {
    return new Scrape(await (await fetch(url)).text())
  }

  /** The sum of all series with that name, and with `labels` in their text. */
  sum(name: string, labels = ''): number {
    let sum = 0
    for (const [series, value] of this.values)
      if (nameOf(series) === name && series.includes(labels)) sum += value
    return sum
  }

  /** The family name of a series, without any histogram suffix. */
  familyOf(series: string): string {
    const name = nameOf(series)
    return this.types.has(name) ? name : name.replace(/_(?:bucket|sum|count)$/, '')
  }
}

function nameOf(series: string): string {
  return series.split('{', 1)[0]!
}
