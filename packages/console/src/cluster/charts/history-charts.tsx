import { useEffect } from 'preact/hooks'
import type { VNode } from 'preact'
import { type Load, loadHistory } from '@etcd-ts/client/web'
import { Polled } from '../../parts/polled.ts'
import { words } from '../../words/words.ts'
import { askMembers } from '../cluster.ts'
import type { MemberView } from '../member-views.ts'
import { Chart, type ChartProps } from './chart.tsx'
import { type Line, styleAt } from './line.ts'

const PERIOD_MS = 5_000

const histories = new Polled(() => askMembers(loadHistory), PERIOD_MS)

type Figure = (load: Load) => number | undefined

/** The last hour of the cluster, with one line for each member. */
export function ClusterCharts({ members }: { readonly members: readonly MemberView[] }): VNode {
  const loads = useHistories(members)
  const known = members.filter(({ id }) => loads?.has(id))
  const each = (figure: Figure): Line[] =>
    known.map((member) =>
      line(member.label, styleAt(members.indexOf(member)), loads!.get(member.id)!, figure),
    )
  const [smallest] = [...(loads?.values() ?? [])].toSorted((a, b) => quotaOf(a) - quotaOf(b))
  const { requests, latency, sync, size, watchers, details } = words.charts
  const charts: ChartProps[] = [
    {
      title: requests,
      detail: details.perSecond,
      unit: 'count',
      lines: each((load) => load.requestsPerSecond),
    },
    { title: latency, detail: details.slowerP99, unit: 'milliseconds', lines: each(slowerP99) },
    { title: sync, detail: details.syncP99, unit: 'milliseconds', lines: each(({ syncs }) => syncs.p99Ms) },
    {
      title: size,
      detail: details.againstQuota,
      unit: 'bytes',
      lines: [...each((load) => load.sizeBytes), ...quotaLine(smallest ?? [])],
    },
    { title: watchers, detail: details.open, unit: 'count', lines: each((load) => load.watchers) },
  ]
  const missing = loads ? members.filter((member) => !known.includes(member)) : []
  return <Charts charts={loads && known.length === 0 ? [] : charts} missing={missing} />
}

/** The last hour of one member, in more detail. */
export function MemberCharts({ member }: { readonly member: MemberView }): VNode {
  const all = useHistories([member])
  const loads = all?.get(member.id) ?? []
  const lines = (...figures: (readonly [string, Figure])[]): Line[] =>
    figures.map(([name, figure], index) => line(name, styleAt(index), loads, figure))
  const { requests, latency, sync, size, watchers, details, lines: names } = words.charts
  const charts: ChartProps[] = [
    {
      title: requests,
      detail: details.perSecond,
      unit: 'count',
      lines: lines(
        [names.reads, ({ reads }) => reads.perSecond],
        [names.writes, ({ writes }) => writes.perSecond],
      ),
    },
    {
      title: latency,
      detail: details.p99,
      unit: 'milliseconds',
      lines: lines([names.reads, ({ reads }) => reads.p99Ms], [names.writes, ({ writes }) => writes.p99Ms]),
    },
    {
      title: sync,
      detail: details.sync,
      unit: 'milliseconds',
      lines: lines([names.median, ({ syncs }) => syncs.p50Ms], ['p99', ({ syncs }) => syncs.p99Ms]),
    },
    {
      title: size,
      detail: details.againstQuota,
      unit: 'bytes',
      lines: [...lines([names.used, (load) => load.sizeBytes]), ...quotaLine(loads)],
    },
    {
      title: watchers,
      detail: details.open,
      unit: 'count',
      lines: lines([names.all, (load) => load.watchers], [names.lagging, (load) => load.laggingWatchers]),
    },
  ]
  const isMissing = all?.has(member.id) === false
  return <Charts charts={isMissing ? [] : charts} missing={isMissing ? [member] : []} />
}

interface ChartsProps {
  readonly charts: readonly ChartProps[]
  /** The members without a history. */
  readonly missing: readonly MemberView[]
}

function Charts({ charts, missing }: ChartsProps): VNode {
  return (
    <section class="block" aria-labelledby="last-hour">
      <header>
        <h2 id="last-hour">{words.lastHour}</h2>
        <NoFigures members={missing} />
      </header>
      <div class="charts">
        {charts.map((chart) => (
          <Chart key={chart.title} {...chart} />
        ))}
      </div>
    </section>
  )
}

/** Says why members are missing from the charts. */
function NoFigures({ members }: { readonly members: readonly MemberView[] }): VNode | null {
  const names = (isEtcd: boolean): string[] =>
    members.filter((member) => member.isEtcd === isEtcd).map(({ label }) => label)
  const [etcd, silent] = [names(true), names(false)]
  if (members.length === 0) return null
  return (
    <p class="aside">
      {etcd.length > 0 && words.noHistoryInEtcd(etcd)} {silent.length > 0 && words.noFiguresFrom(silent)}
    </p>
  )
}

function useHistories(members: readonly MemberView[]): ReadonlyMap<bigint, Load[]> | undefined {
  const { value } = histories.use()
  const isIncomplete = members.some(({ id, endpoint, isEtcd }) => endpoint && !isEtcd && !value?.has(id))
  // A member that has just become reachable need not wait for the next poll.
  useEffect(() => void (value && isIncomplete && histories.refresh()), [isIncomplete, value === undefined])
  return value
}

function line(name: string, style: Line['style'], loads: readonly Load[], figure: Figure): Line {
  return { name, style, points: loads.map((load) => ({ atMs: load.timeMs, value: figure(load) })) }
}

function slowerP99({ reads, writes }: Load): number | undefined {
  const known = [reads.p99Ms, writes.p99Ms].filter((ms) => ms !== undefined)
  return known.length === 0 ? undefined : Math.max(...known)
}

function quotaOf(loads: readonly Load[]): number {
  return loads.at(-1)?.quotaBytes || Number.MAX_VALUE
}

function quotaLine(loads: readonly Load[]): Line[] {
  if (!loads.at(-1)?.quotaBytes) return []
  return [line(words.charts.lines.quota, 'limit', loads, (load) => load.quotaBytes)]
}
