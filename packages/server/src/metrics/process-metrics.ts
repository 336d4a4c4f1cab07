// oxlint-disable-next-line no-restricted-imports -- facts about the process, not files of the member
import { readFileSync } from 'node:fs'
import { collectDefaultMetrics, Counter, Gauge, type Metric, Registry } from 'prom-client'

/** The largest 64-bit number, which stands for "no limit". */
const UNLIMITED = 2 ** 64

let ofProcess: readonly Metric[] | undefined

/**
 * What is known of the process and its runtime, event loop delay included. All members in a process show the same, because
 * counting cannot be stopped again. It begins with the first call, when somebody asks for metrics: it wakes the process a hundred
 * times a second, which takes as long as all else that an idle member does.
 */
export function processMetrics(): readonly Metric[] {
  ofProcess ??= startProcessMetrics().getMetricsAsArray() as unknown as readonly Metric[] // says less than it returns
  return ofProcess
}

function startProcessMetrics(): Registry {
  const registry = new Registry()
  collectDefaultMetrics({ register: registry })
  const limit = readAddressSpaceLimit()
  if (limit === undefined) return registry // only Linux tells these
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

/** Shows a gauge under a second name. */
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

/** Shows a column of Linux's IP statistics, which are a line of names and a line of numbers. */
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
