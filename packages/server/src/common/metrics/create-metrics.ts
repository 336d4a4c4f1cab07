import { Scheduler, systemClock } from '@etcd-ts/platform'
import { type Metric, Registry } from 'prom-client'
import { familyGroups, proxyFamilies } from './families.ts'
import type { Family, Sample } from './family.ts'
import { processMetrics } from './process-metrics.ts'
import { Counters } from './counters.ts'

/** About a hundred lines of the page. */
const CHARS_PER_STEP = 8 * 1024

export interface MetricsPage {
  readonly contentType: string
  readonly body: string
}

export interface ServerMetrics extends Counters {
  /** Renders the body of `GET /metrics`. @param scheduler the member's; a proxy has none */
  render(scheduler?: Scheduler): Promise<MetricsPage>
}

/**
 * @param options `extensive` adds gRPC latency histograms, which cost about a dozen series per method. `ofProcess` is
 * replaced in a simulation, whose pages must not depend on the real process
 */
export function createMetrics({ extensive = false, ofProcess = processMetrics } = {}): ServerMetrics {
  return withPage(new Counters(extensive), Object.values(familyGroups(extensive)).flat(), ofProcess)
}

/** Creates the metrics of a gRPC proxy, which cover only its calls, its watchers and its process. */
export function createProxyMetrics(): ServerMetrics {
  return withPage(new Counters(false), proxyFamilies)
}

function withPage(metrics: Counters, families: readonly Family[], ofProcess = processMetrics): ServerMetrics {
  const registry = new Registry()
  for (const family of families) register(registry, family, metrics)
  return Object.assign(metrics, {
    render(scheduler = new Scheduler(systemClock)) {
      for (const metric of ofProcess()) registry.registerMetric(metric)
      return render(metrics, registry, scheduler)
    },
  })
}

async function render(metrics: Counters, registry: Registry, scheduler: Scheduler): Promise<MetricsPage> {
  metrics.beforeRender()
  metrics.scrapes.inFlight++
  try {
    const body = await textOf(registry, scheduler)
    metrics.scrapes.total.add(1, '200')
    return { contentType: `${registry.contentType}; escaping=underscores`, body }
  } catch (error) {
    metrics.scrapes.total.add(1, '500')
    throw error
  } finally {
    metrics.scrapes.inFlight--
  }
}

/** The page has over a thousand lines and takes 10 ms to format. The registry's API is asynchronous, so this cannot be a `Task`. */
async function textOf(registry: Registry, scheduler: Scheduler): Promise<string> {
  const families: string[] = []
  let chars = 0
  for (const { name } of registry.getMetricsAsArray()) {
    const text = await registry.getSingleMetricAsString(name)
    families.push(text)
    chars += text.length
    if (chars < CHARS_PER_STEP) continue
    chars = 0
    await scheduler.pause({ priority: 'request' })
  }
  return `${families.join('\n\n')}\n`
}

interface Collected {
  readonly name: string
  readonly help: string
  readonly type: Family['type']
  readonly aggregator: 'sum'
  readonly values: readonly Sample[]
}

/**
 * Registers a family. At run time the registry needs only a name and `get`, although its types demand prom-client's
 * own classes. Those store their values in maps, which are too slow for hot paths.
 */
function register(registry: Registry, family: Family, metrics: Counters): void {
  const { name, help, type, read } = family
  const get = (): Promise<Collected> =>
    Promise.resolve({ name, help, type, aggregator: 'sum', values: read(metrics) })
  registry.registerMetric({ name, get } as unknown as Metric)
}
