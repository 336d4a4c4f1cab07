import { appendFileSync, readdirSync, renameSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ClusterProcess } from '@etcd-ts/testkit'
import { MEBIBYTE, memoryBytes } from '../common/process-memory.ts'
import type { Backup } from './backup.ts'
import { AUDIT_FILE } from './cluster.ts'
import type { Sample, Values } from './curves.ts'
import type { Faults } from './faults.ts'
import { drawPicture } from './picture.ts'
import { type Run, pause } from './run.ts'

export interface SamplerParts {
  readonly cluster: ClusterProcess
  readonly backup: Backup
  readonly faults: Faults
  readonly run: Run
  readonly minutes: number
  readonly directory: string
  readonly print: (line: string) => void
}

const SAMPLES_PER_PROGRESS_LINE = 6

/** Measures the processes from outside. Each sample is saved and drawn immediately, so an interruption loses none. */
export class Sampler {
  readonly samples: Sample[] = []
  readonly #parts: SamplerParts
  #faultsSeen = 0

  constructor(parts: SamplerParts) {
    this.#parts = parts
  }

  async sampleEvery(intervalMs: number): Promise<void> {
    const { backup, faults, run, minutes, directory, print } = this.#parts
    const [file, picture] = [join(directory, 'samples.jsonl'), join(directory, 'soak.svg')]
    writeFileSync(file, '')
    run.requests.takeInterval()
    const startMs = performance.now()
    while (await pause(intervalMs, run.stop)) {
      faults.checkMembers()
      backup.check()
      const sample = this.#take((performance.now() - startMs) / 60_000)
      this.samples.push(sample)
      appendFileSync(file, `${JSON.stringify(sample)}\n`)
      writeFileSync(`${picture}.part`, drawPicture(this.samples, minutes))
      renameSync(`${picture}.part`, picture)
      writeFileSync(join(directory, 'backup.log'), backup.process.stderr, 'latin1')
      if (this.samples.length % SAMPLES_PER_PROGRESS_LINE === 0) print(progressOf(sample, minutes))
    }
  }

  #take(minute: number): Sample {
    const { cluster, backup, faults, run } = this.#parts
    const { succeeded, failed, p99Ms } = run.requests.takeInterval()
    const seconds = 60 * (minute - (this.samples.at(-1)?.minute ?? 0))
    const series: Record<string, Values> = {
      clients: { p99: p99Ms, rate: succeeded / seconds },
      backup: { ...usageOf(backup.process.pid), backup: mebibytesIn(backup.directory) },
    }
    for (const { name, server } of cluster.members.filter(({ isUp }) => isUp)) {
      series[name] = {
        ...usageOf(server.pid),
        database: mebibytesIn(join(server.dataDir, 'member', 'snap')),
        wal: mebibytesIn(join(server.dataDir, 'member', 'wal')),
        audit: mebibytesIn(server.dataDir, AUDIT_FILE),
      }
    }
    const newFaults = faults.injected.slice(this.#faultsSeen)
    this.#faultsSeen = faults.injected.length
    return { minute, revision: run.history.revision, failed, faults: newFaults, series }
  }
}

function progressOf({ minute, revision, series }: Sample, minutes: number): string {
  const { rate = 0, p99 = 0 } = series['clients']!
  const memory = Object.entries(series).flatMap(([name, { memory }]) =>
    memory === undefined ? [] : [`${name} ${memory.toFixed(0)} MiB`],
  )
  const load = [`revision ${revision}`, `${rate.toFixed(0)} requests/s`, `p99 ${p99.toFixed(1)} ms`]
  return `${minute.toFixed(1)} of ${minutes} min: ${[...load, ...memory].join(', ')}`
}

/** Empty on systems without /proc, and for a process that has just exited. */
function usageOf(pid: number): Values {
  const bytes = memoryBytes(pid, 'anonymous')
  const descriptors = namesIn(`/proc/${pid}/fd`).length
  return bytes === undefined ? {} : { memory: bytes / MEBIBYTE, descriptors }
}

/** The size of the files in and below a directory whose paths in it begin with `prefix`. */
function mebibytesIn(directory: string, prefix = ''): number {
  let sum = 0
  for (const name of namesIn(directory).filter((each) => each.startsWith(prefix))) {
    const path = join(directory, name)
    const stats = statSync(path, { throwIfNoEntry: false })
    sum += stats?.isDirectory() ? mebibytesIn(path) : (stats?.size ?? 0) / MEBIBYTE
  }
  return sum
}

function namesIn(directory: string): string[] {
  try {
    return readdirSync(directory)
  } catch {
    return [] // it has just been removed, or a new member has not created it yet
  }
}
