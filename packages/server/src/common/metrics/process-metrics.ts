// oxlint-disable-next-line no-restricted-imports -- facts about the process, not files of the member
import { readFileSync } from 'node:fs'
import { collectDefaultMetrics, Counter, Gauge, type Metric, Registry } from 'prom-client'

/** RLIM_INFINITY, as a double. */
const UNLIMITED = 2 ** 64

let ofProcess: readonly Metric[] | undefined

/**
 * The process and runtime metrics, including event-loop delay. All members in a process share them, because
 * collection cannot be stopped. It starts at the first scrape: sampling wakes the process 100 times per second, which
 * doubles the CPU time of an idle member.
 */
export function processMetrics(): readonly Metric[] {
  ofProcess ??= startProcessMetrics().getMetricsAsArray() as unknown as readonly Metric[] // its declared type is too narrow
  return ofProcess
}

function startProcessMetrics(): Registry {
  const registry = new Registry()
  // prom-client counts CPU time from now on, and etcd from the start of the process.
  const { user, system } = process.cpuUsage()
  collectDefaultMetrics({ register: registry })
  for (const [kind, microseconds] of Object.entries({ _user: user, _system: system, '': user + system }))
    (registry.getSingleMetric(`process_cpu${kind}_seconds_total`) as Counter).inc(microseconds / 1e6)
  const limit = readAddressSpaceLimit()
  if (limit === undefined) return registry // the rest needs Linux's /proc
  const max = new Gauge({
    name: 'process_virtual_memory_max_bytes',
    help: 'Virtual memory limit of the process.',
    registers: [registry],
  })
  max.set(limit)
  mirror(registry, 'os_fd_used', 'File descriptors in use.', 'process_open_fds')
  mirror(registry, 'os_fd_limit', 'File descriptor limit of the process.', 'process_max_fds')
  if (!readProcessFile('net/netstat').includes('IpExt:')) return registry
  traffic(registry, 'process_network_receive_bytes_total', 'Bytes received', 'InOctets')
  traffic(registry, 'process_network_transmit_bytes_total', 'Bytes sent', 'OutOctets')
  return registry
}

/** Exports a gauge under a second name. */
function mirror(registry: Registry, name: string, help: string, source: string): void {
  const second = new Gauge({
    name,
    help,
    registers: [],
    async collect() {
      const value = (await registry.getSingleMetric(source)?.get())?.values[0]?.value
      if (value !== undefined) this.set(value)
    },
  })
  registry.registerMetric(second)
}

/** Exports one column of the `IpExt` statistics in /proc/self/net/netstat, which are a header line and a value line. */
function traffic(registry: Registry, name: string, help: string, column: string): void {
  const counter = new Counter({
    name,
    help: `${help} in the network namespace of the process.`,
    registers: [],
    collect() {
      const lines = readProcessFile('net/netstat').match(/^IpExt:.*$/gm) ?? []
      const [names = [], values = []] = lines.map((line) => line.split(' '))
      this.reset()
      this.inc(Number(values[names.indexOf(column)] ?? 0))
    },
  })
  registry.registerMetric(counter)
}

function readProcessFile(name: string): string {
  try {
    return readFileSync(`/proc/self/${name}`, 'utf8')
  } catch {
    return '' // this system has no such file
  }
}

function readAddressSpaceLimit(): number | undefined {
  const soft = /^Max address space +(\S+)/m.exec(readProcessFile('limits'))?.[1]
  return soft === undefined ? undefined : soft === 'unlimited' ? UNLIMITED : Number(soft)
}
