const whole = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 })

function time(us) {
  return us >= 10_000
    ? `${(us / 1000).toFixed(0)} ms`
    : us >= 1000
      ? `${(us / 1000).toFixed(1)} ms`
      : `${us.toFixed(us < 10 ? 1 : 0)} µs`
}

function mebibytes(bytes) {
  return `${(bytes / 2 ** 20).toFixed(0)} MiB`
}

function pair(theirs, ours, format) {
  if (ours === undefined) return ''
  return theirs === undefined ? format(ours) : `${format(theirs)} / ${format(ours)}`
}

function bigRows({ etcd, 'etcd-ts': ours }) {
  const rows = [
    ['filling it', 'fillSeconds', (value) => `${value.toFixed(1)} s`],
    ['start to first healthy answer', 'startSeconds', (value) => `${value.toFixed(2)} s`],
    ['resident after filling', 'residentFilled', mebibytes],
    ['resident after a restart', 'residentStarted', mebibytes],
    ['resident after reads', 'residentAfterReads', mebibytes],
    ['counting all keys', 'countMs', (value) => `${value.toFixed(1)} ms`],
    ['Range of 1,000 keys', 'pageMs', (value) => `${value.toFixed(2)} ms`],
  ]
  return rows.map(([title, field, format]) =>
    ['', title, pair(etcd?.[field], ours[field], format), ''].join(' | ').trim(),
  )
}

/** What a load is called. */
export function labelOf({ name, inFlight }) {
  return inFlight === undefined ? name : `${name}, ${inFlight} in flight`
}

function loadRow(title, { inFlight, results }) {
  const ours = results['etcd-ts']
  const theirs = results.etcd
  const cells = [
    title,
    inFlight ?? '',
    pair(theirs?.rate, ours.rate, (rate) => whole.format(rate)),
    theirs === undefined ? '' : `**${(ours.rate / theirs.rate).toFixed(1)}x**`,
    pair(theirs?.meanUs, ours.meanUs, time),
    pair(theirs?.p99Us, ours.p99Us, time),
    pair(theirs?.cpuUsPerCall, ours.cpuUsPerCall, time),
    pair(theirs?.residentBytes, ours.residentBytes, mebibytes),
  ]
  return `| ${cells.join(' | ')} |`
}

/** What the bare program does under the same load: nothing in Node can do more. */
function limitOf({ bare }) {
  return bare === undefined ? '' : `${whole.format(bare.rate)}, ${time(bare.cpuUsPerCall)}`
}

export function fairRow({ name, results: { etcd, 'etcd-ts': ours } }) {
  const ms = (value) => time(value * 1000)
  const slowest = ({ slowestMs, failedPuts }) =>
    failedPuts === 0 ? ms(slowestMs) : `${ms(slowestMs)} (${failedPuts} failed)`
  const took = ({ tookMs, isKilled, isGivenUp }) =>
    isKilled ? 'ended, as it took too much memory' : isGivenUp ? `not in ${ms(tookMs)}` : ms(tookMs)
  const cells = [
    name,
    pair(etcd, ours, slowest),
    pair(etcd?.syncMs, ours.syncMs, ms),
    ours.pauseMs === undefined ? '' : ms(ours.pauseMs),
    pair(etcd?.peakBytes, ours.peakBytes, mebibytes),
    pair(etcd?.elections, ours.elections, (count) => String(count ?? '')),
    pair(etcd, ours, took),
  ]
  return `| ${cells.join(' | ')} |`
}

/** `etcd Version: 3.4.23`, as the program says it, in fewer words. */
const nameOf = (etcd) => etcd.replace(' Version:', '')

function conditions({ date, machine, etcd }) {
  const beside = etcd === undefined ? 'etcd is not installed' : `beside ${nameOf(etcd)}`
  return `${date}; ${machine}; ${beside}. Each cell: etcd / etcd-ts.`
}

/** The loads that say most to somebody new: by name, with so many calls in flight. */
const HEADLINES = [
  ['Range, linearizable', 1000, 'linearizable reads'],
  ['Txn (compare, put, get)', 1000, 'transactions'],
  ['Put', 1000, 'writes'],
  ['Watch: 1 key, 1,000 watchers, 1,000 streams', 16, 'watch events'],
  ['Lease: keep-alive, 100 streams', 100, 'lease renewals'],
]

/** What of the report a new reader should know, as a sentence of Markdown; undefined if it compares none of that. */
export function headlinesOf({ loads, streams = [], etcd }) {
  const ratios = HEADLINES.flatMap(([name, inFlight, plural]) => {
    const results = [...loads, ...streams].find(
      (load) => load.name === name && load.inFlight === inFlight,
    )?.results
    if (results?.etcd === undefined) return []
    const ratio = results['etcd-ts'].rate / results.etcd.rate
    return [`${plural} **${ratio.toFixed(ratio < 10 ? 1 : 0)}x**`]
  })
  return ratios.length === 0
    ? undefined
    : `Calls per second under load, compared with ${nameOf(etcd)} on the same machine: ${ratios.join(', ')}.`
}

/** The report as Markdown tables. */
export function tableOf(report) {
  const lines = [conditions(report)]
  const addLoads = (loads) => {
    lines.push(
      '',
      '| load | in flight | calls/s | ratio | mean | p99 | CPU per call | resident | limit |',
      '| --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: |',
      ...loads.map((load) => `${loadRow(load.name, load)} ${limitOf(load.results)} |`),
    )
  }
  if (report.loads.length > 0) {
    addLoads(report.loads)
    lines.push(
      '',
      'Limit: calls/s and CPU per call of a bare program in Node, which only reads the bytes of a call, syncs them once for all writes that wait, and answers.',
    )
  }
  if (report.tls !== undefined) {
    lines.push('', 'The same over TLS, with the same certificate (ECDSA, P-256).')
    addLoads(report.tls)
  }
  if (report.streams !== undefined) {
    lines.push(
      '',
      'Watches and leases. The time of an event runs from sending its Put until a watcher has it; a Put stays in flight until its slowest watcher has the event.',
      '',
      '| load | in flight | per second | ratio | mean | p99 | CPU each | resident |',
      '| --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: |',
      ...report.streams.map((load) => loadRow(`${load.name} (${load.unit})`, load)),
    )
  }
  if (report.v2 !== undefined) {
    lines.push(
      '',
      `The v2 API, HTTP/1.1, one request a connection at a time; ${nameOf(report.v2Etcd ?? report.etcd ?? 'etcd')} with \`--enable-v2\`.`,
      '',
      '| load | in flight | per second | ratio | mean | p99 | CPU each | resident |',
      '| --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: |',
      ...report.v2.map((load) =>
        loadRow(load.unit === undefined ? load.name : `${load.name} (${load.unit})`, load),
      ),
    )
  }
  if (report.auth !== undefined) {
    lines.push(
      '',
      'etcd-ts with authentication on, by a user with 16 permissions, beside the same without.',
      '',
      '| call | in flight | calls/s without / with | ratio | CPU per call |',
      '| --- | ---: | ---: | ---: | ---: |',
      ...report.auth.map(({ name, inFlight, results: { open, 'signed in': signedIn } }) => {
        const rates = pair(open.rate, signedIn.rate, (rate) => whole.format(rate))
        const ratio = (signedIn.rate / open.rate).toFixed(2)
        return `| ${name} | ${inFlight} | ${rates} | ${ratio} | ${pair(open.cpuUsPerCall, signedIn.cpuUsPerCall, time)} |`
      }),
    )
  }
  if (report.withoutLeader !== undefined) {
    const { etcd, 'etcd-ts': ours } = report.withoutLeader
    const ms = (value) => `${value.toFixed(0)} ms`
    lines.push(
      '',
      `After SIGKILL of the leader of three members, until the next Put is acknowledged (${ours.kills} kills): median ${pair(etcd?.medianMs, ours.medianMs, ms)}, longest ${pair(etcd?.worstMs, ours.worstMs, ms)}.`,
    )
  }
  if (report.fair !== undefined) {
    lines.push(
      '',
      `Three members with ${whole.format(report.fair.keys)} small keys, and a small Put every 20 ms, while the leader answers large requests.`,
      '',
      '| meanwhile | slowest Put | slowest sync of a bare program | longest pause of the event loop | memory of the leader | elections | answered after |',
      '| --- | ---: | ---: | ---: | ---: | ---: | ---: |',
      ...report.fair.rows.map(fairRow),
    )
  }
  if (report.big !== undefined)
    lines.push(
      '',
      '| store of 1 M keys of 256 bytes | etcd / etcd-ts |',
      '| --- | ---: |',
      ...bigRows(report.big),
    )
  return lines.join('\n')
}

/** What was measured of clients for Node, as Markdown tables. */
export function clientTablesOf({ date, machine, clients: { load, calls, memory } }) {
  const kinds = Object.keys(calls[0].results)
  const row = (title, cells) => `| ${[title, ...cells].join(' | ')} |`
  const [ours, ...others] = kinds
  const ratio = (results) => others.map((kind) => results[ours].rate / results[kind].rate)
  return [
    `${date}; ${machine}; load average before: ${load.toFixed(1)}.`,
    '',
    row('100 in flight', [...kinds, 'ratio to each']),
    row(
      '---',
      [...kinds, 'ratio'].map(() => '---:'),
    ),
    ...calls.flatMap(({ call, results }) => [
      row(`${call}s per second`, [
        ...kinds.map((kind) => whole.format(results[kind].rate)),
        ratio(results)
          .map((each) => `**${each.toFixed(1)}x**`)
          .join(', '),
      ]),
      row(`processor time of the client per ${call}`, [
        ...kinds.map((kind) => time(results[kind].cpuUsPerCall)),
        '',
      ]),
    ]),
    '',
    row('memory', Object.keys(memory)),
    row(
      '---',
      Object.keys(memory).map(() => '---:'),
    ),
    ...[
      ['10,000 watches', 'watches'],
      ['a live map of 100,000 keys, with values of 256 bytes', 'live'],
    ].map(([title, field]) =>
      row(
        title,
        Object.values(memory).map((bytes) => (bytes[field] === undefined ? '' : mebibytes(bytes[field]))),
      ),
    ),
  ].join('\n')
}
