// Formats the report of a benchmark run as Markdown: one section for each kind of load, with its method.
const whole = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 })
export const count = (value) => whole.format(value)
const mebibytes = (bytes) => `${count(bytes / 2 ** 20)} MiB`
const ms = (value) => time(value * 1000)

export function time(us) {
  if (us >= 10_000) return `${count(us / 1000)} ms`
  return us >= 1000 ? `${(us / 1000).toFixed(1)} ms` : `${us.toFixed(us < 10 ? 1 : 0)} µs`
}

export function pair(theirs, ours, format) {
  if (ours === undefined) return ''
  return theirs === undefined ? format(ours) : `${format(theirs)} / ${format(ours)}`
}

const columns = (theirs, ours, format) => [theirs === undefined ? '' : format(theirs), format(ours)]

const row = (cells) => `| ${cells.join(' | ')} |`

export function table(head, rows) {
  return [head, head.map((_, i) => (i === 0 ? '---' : '---:')), ...rows].map(row).join('\n')
}

/** Shortens `etcd Version: 3.4.23` to `etcd 3.4.23`. */
export const nameOf = (etcd) => etcd.replace(' Version:', '')

/** Returns the name of a load with its concurrency. */
export function labelOf({ name, inFlight }) {
  return inFlight === undefined ? name : `${name}, ${inFlight} in flight`
}

function loadTable(loads) {
  const head = ['load', 'in flight', 'per second', 'ratio', 'mean latency', 'p99', 'CPU time each', 'RSS']
  const rows = loads.map(({ name, unit, inFlight, results: { etcd, 'etcd-ts': ours } }) => [
    unit === undefined ? name : `${name} (${unit})`,
    inFlight ?? '',
    pair(etcd?.rate, ours.rate, count),
    etcd === undefined ? '' : `**${(ours.rate / etcd.rate).toFixed(1)}x**`,
    pair(etcd?.meanUs, ours.meanUs, time),
    pair(etcd?.p99Us, ours.p99Us, time),
    pair(etcd?.cpuUsPerCall, ours.cpuUsPerCall, time),
    pair(etcd?.residentBytes, ours.residentBytes, mebibytes),
  ])
  return table(head, rows)
}

/** @param hasMemory false for new processes, whose memory depends on the moment: see new-members.mjs */
function typicalTable(rows, { hasMemory }) {
  const cells = rows.map(({ name, setup, members, results: { etcd, 'etcd-ts': ours } }) => {
    const both = (field, format) => pair(etcd?.[field], ours[field], format)
    const share = (cores) => `${(cores * 100).toFixed(1)} %`
    const cpu = ours.cores === undefined ? 'cpuUsPerCall' : 'cores'
    return [
      name,
      setup,
      both('rate', count),
      both(cpu, cpu === 'cores' ? share : time),
      etcd?.[cpu] > 0 ? `**${(ours[cpu] / etcd[cpu]).toFixed(2)}**` : '',
      both('p50Us', time),
      both('p99Us', time),
      ...(hasMemory ? [both('anonymousBytes', (bytes) => count(bytes / members / 2 ** 20))] : []),
    ]
  })
  const head = ['load', 'cluster', 'per second', 'CPU time', 'CPU ratio', 'p50', 'p99']
  return table(hasMemory ? [...head, 'MiB per member'] : head, cells)
}

const TYPICAL_METHOD =
  "The load comes from etcd's Go client, connected to all members, with 20,000 keys and random values of 2 KiB.\n" +
  'The *steady* load resembles that of Kubernetes: requests at random times, half gets and half guarded updates, one in\n' +
  '200 a list of 500 keys, and ten prefix watchers with previous values. CPU time is per request and for all members\n' +
  'together, or a share of one core when idle. Memory is anonymous resident memory at the end of a round. A round takes\n' +
  'at least 15 s at 10 requests per second.'

/** The manual has this load from `--tail` only. */
const POOLED_LOAD = 'steady, 200 per second'
const SHORT_ROUNDS_NOTE =
  'At 200 requests per second, a round has only 2,000 requests, so its p99 does not show which server is ahead.\n' +
  '`--tail` measures that, and `--docs` writes these rows only with it.'

function typicalLoads({ typical }) {
  if (typical === undefined) return []
  const { fresh, warm } = typical
  return [
    '## Typical loads',
    conditions(typical),
    TYPICAL_METHOD,
    ...([...fresh, ...warm].some(({ name }) => name === POOLED_LOAD) ? [SHORT_ROUNDS_NOTE] : []),
    ...(fresh.length === 0
      ? []
      : [
          'In new processes, where V8 is still compiling the code of etcd-ts:',
          typicalTable(fresh, { hasMemory: false }),
        ]),
    ...(warm.length === 0
      ? []
      : [
          'In warm processes, which have served 15,000 requests of the steady load and then the rows above:',
          typicalTable(warm, { hasMemory: true }),
        ]),
  ]
}

/** Returns the estimate for more cores, or undefined if the typical loads have not recorded its figures. */
export function ceilingsOf({ typical }) {
  const rows = (typical?.warm ?? []).flatMap(({ name, setup, results: { etcd, 'etcd-ts': ours } }) => {
    const [mainUs, etcdUs] = [ours.busiestMainThreadUsPerCall, etcd?.busiestMemberUsPerCall]
    if (!name.endsWith('in flight') || etcdUs === undefined) return []
    return [
      [`${setup}: ${name}`, time(mainUs), time(etcdUs), count(1e6 / mainUs), (etcdUs / mainUs).toFixed(1)],
    ]
  })
  if (rows.length === 0) return undefined
  const head = [
    'load',
    'etcd-ts: main thread',
    'etcd: all threads',
    'estimated ceiling of etcd-ts, per second',
    'estimated cores for etcd to reach it',
  ]
  return `An estimate from CPU times per request that were measured on ${setupOf(typical)}.\n\n${table(head, rows)}`
}

function requests({ loads }) {
  if (loads.length === 0) return []
  return [
    '## The ceiling: one hot key',
    'h2load repeats one request, with a value of 256 bytes. For three members, CPU time and RSS are the sum of all three.',
    loadTable(loads),
  ]
}

function tls({ tls: loads }) {
  if (loads === undefined) return []
  return ['## TLS', 'Both servers use the same ECDSA P-256 certificate.', loadTable(loads)]
}

function watches({ streams }) {
  if (streams === undefined) return []
  return [
    '## Watches and leases',
    'The latency of an event is the time from sending its Put until a watcher receives it. A Put counts as in flight\n' +
      'until its slowest watcher has the event.',
    loadTable(streams),
  ]
}

function v2Api({ v2, v2Etcd, etcd }) {
  if (v2 === undefined) return []
  const other = nameOf(v2Etcd ?? etcd ?? 'etcd')
  return [
    '## The v2 API',
    `HTTP/1.1, one request at a time on each connection. Compared with ${other} and \`--enable-v2\`.`,
    loadTable(v2),
  ]
}

function authentication({ auth }) {
  if (auth === undefined) return []
  const rows = auth.map(({ name, inFlight, results: { anonymous, authenticated } }) => [
    name,
    inFlight,
    pair(anonymous.rate, authenticated.rate, count),
    (authenticated.rate / anonymous.rate).toFixed(2),
    pair(anonymous.cpuUsPerCall, authenticated.cpuUsPerCall, time),
  ])
  return [
    '## Authentication',
    'etcd-ts only. Each cell is without authentication / as a user with 16 permissions.',
    table(['load', 'in flight', 'per second', 'ratio', 'CPU time each'], rows),
  ]
}

function failover({ withoutLeader }) {
  if (withoutLeader === undefined) return []
  const { etcd, 'etcd-ts': ours } = withoutLeader
  return [
    '## Failover',
    `The time from a SIGKILL of the leader of three members until the next Put is acknowledged, over ${ours.kills} kills.\n` +
      "If the leader's machine or network fails instead of its process, both wait for the election timeout.",
    table(
      ['failover', 'etcd', 'etcd-ts'],
      [
        ['median', ...columns(etcd?.medianMs, ours.medianMs, ms)],
        ['slowest', ...columns(etcd?.worstMs, ours.worstMs, ms)],
      ],
    ),
  ]
}

function fairCells({ name, results: { etcd, 'etcd-ts': ours } }) {
  const slowest = ({ slowestMs, failedPuts }) =>
    failedPuts === 0 ? ms(slowestMs) : `${ms(slowestMs)} (${failedPuts} failed)`
  const duration = ({ tookMs, isKilled, isGivenUp }) =>
    isKilled ? 'killed at 4 GiB' : isGivenUp ? `over ${ms(tookMs)}` : ms(tookMs)
  return [
    name,
    pair(etcd, ours, slowest),
    pair(etcd?.syncMs, ours.syncMs, ms),
    ours.pauseMs === undefined ? '' : ms(ours.pauseMs),
    pair(etcd?.peakBytes, ours.peakBytes, mebibytes),
    pair(etcd?.elections, ours.elections, String),
    pair(etcd, ours, duration),
  ]
}

/** Formats one row of `--fair`, to show progress. */
export const fairRow = (result) => row(fairCells(result))

function largeRequests({ fair }) {
  if (fair === undefined) return []
  const head = [
    'large request',
    'slowest Put',
    'slowest sync',
    'pause',
    'leader RSS',
    'elections',
    'duration',
  ]
  return [
    '## Large requests',
    `Three members hold ${count(fair.keys)} small keys. A client sends a small Put every 20 ms while the leader serves a\n` +
      'large request, and until all members have finished the work that it causes. *Slowest sync* is that of a separate\n' +
      'process that writes 4 KiB to the same disk every 20 ms. *Pause* is the longest event-loop pause of an etcd-ts\n' +
      `member. RSS includes the mapped database. Each figure is the median of ${fair.rounds} runs, each on a new cluster;\n` +
      'failed Puts and elections are their sum. etcd is missing where it lacks the API.',
    table(head, fair.rows.map(fairCells)),
  ]
}

function largeStore({ big }) {
  if (big === undefined) return []
  const seconds = (value) => `${value.toFixed(1)} s`
  const rows = [
    ['loading', 'fillSeconds', seconds],
    ['restart, until healthy', 'startSeconds', seconds],
    ['RSS after loading', 'residentFilled', mebibytes],
    ['RSS after the restart', 'residentStarted', mebibytes],
    ['RSS after reads', 'residentAfterReads', mebibytes],
    ['counting all keys', 'countMs', ms],
    ['Range with a limit of 1,000', 'pageMs', ms],
  ].map(([title, field, format]) => [title, ...columns(big.etcd?.[field], big['etcd-ts'][field], format)])
  return [
    '## A million keys',
    'One member, with values of 256 bytes.',
    table(['step', 'etcd', 'etcd-ts'], rows),
  ]
}

function nodeClients({ clients }) {
  if (clients === undefined) return []
  const { calls, memory } = clients
  const kinds = Object.keys(calls[0].results)
  const bytes = (field) =>
    kinds.map((kind) => (memory[kind]?.[field] === undefined ? '' : mebibytes(memory[kind][field])))
  const rows = [
    ...calls.flatMap(({ call, results }) => [
      [`${call}s per second`, ...kinds.map((kind) => count(results[kind].rate))],
      [`client CPU time per ${call}`, ...kinds.map((kind) => time(results[kind].cpuUsPerCall))],
    ]),
    ['memory for 10,000 watches', ...bytes('watches')],
    ['memory for a live map of 100,000 keys', ...bytes('live')],
  ]
  return [
    '## Node clients',
    'Each client runs in its own process against the same etcd-ts, with 100 requests in flight and values of 256 bytes.',
    table(['client', ...kinds], rows),
  ]
}

export function setupOf({ date, machine, etcd }) {
  return `${date}: ${machine}; ${etcd === undefined ? 'etcd is not installed' : `compared with ${nameOf(etcd)}`}`
}

const conditions = (run) =>
  `Measured on ${setupOf(run)}.\nRounds per load: ${run.rounds}, of about ${run.seconds} s each. A cell with two values is **etcd / etcd-ts**.`

const SECTIONS = [
  requests,
  tls,
  watches,
  failover,
  largeRequests,
  largeStore,
  v2Api,
  authentication,
  nodeClients,
]

/** Returns the whole report as Markdown. */
export function tableOf(report) {
  const others = SECTIONS.flatMap((section) => section(report))
  if (others.length > 0) others.splice(1, 0, conditions(report))
  return [...typicalLoads(report), ...others, ceilingsOf(report) ?? []].flat().join('\n\n')
}

/** Returns the manual's section on the typical loads, or undefined if they were not measured. */
export function typicalOf({ typical }) {
  if (typical === undefined) return undefined
  const [fresh, warm] = [typical.fresh, typical.warm].map((rows) =>
    rows.filter(({ name }) => name !== POOLED_LOAD),
  )
  return typicalLoads({ typical: { ...typical, fresh, warm } }).join('\n\n')
}

/** Returns the section on failover, or undefined if it was not measured. */
export const failoverOf = (report) =>
  report.withoutLeader && [...failover(report), `Measured on ${setupOf(report)}.`].join('\n\n')

/** Returns the README's table of throughput as Markdown, or undefined if the report compares none of its figures. */
export function headlinesOf({ warm, machine, etcd }) {
  const rows = [
    ['gets per second', 'get, 64 in flight'],
    ['puts of 2 KiB per second', 'put of 2 KiB, 64 in flight'],
  ].flatMap(([title, load]) => {
    const results = warm.find((row) => row.name === load && row.setup === 'three members')?.results
    return results?.etcd ? [[title, count(results.etcd.rate), count(results['etcd-ts'].rate)]] : []
  })
  return rows.length === 0 ? undefined : table([`64 in flight; ${machine}`, nameOf(etcd), 'etcd-ts'], rows)
}
