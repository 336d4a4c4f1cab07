/**
 * Finds and ends the processes of a command. A process group would be simpler, but Node creates one only with a new
 * session, in which the command would lose its terminal: password prompts, Ctrl-C and Ctrl-Z.
 */
import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

const POLL_MS = 50

interface ProcessEntry {
  readonly pid: number
  readonly parentPid: number
  /** Tells it from a later process with the same ID. */
  readonly identity: string
  readonly groupId: number
}

/** A child process, its descendants and, on Linux, the orphans that have inherited a variable. */
export class ProcessTree {
  readonly #pid: number
  readonly #variable: string
  readonly #known = new Set<string>()

  /** @param variable `NAME=VALUE`, which only the command's processes have in their environment */
  constructor(pid: number, variable: string) {
    this.#pid = pid
    this.#variable = Buffer.from(`\0${variable}\0`).toString('latin1')
  }

  /** The IDs of the running processes. Once found, a process stays in the tree even if its parent exits. */
  scan(): number[] {
    const all = processes()
    const isRoot = ({ pid, parentPid, identity }: ProcessEntry): boolean =>
      (pid === this.#pid && parentPid === process.pid) ||
      this.#known.has(identity) ||
      `\0${procFile(pid, 'environ')}`.includes(this.#variable)
    const found = new Set(all.filter(isRoot))
    for (const { pid, identity } of found) {
      this.#known.add(identity)
      for (const other of all) if (other.parentPid === pid) found.add(other)
    }
    return Array.from(found, ({ pid }) => pid)
  }

  /**
   * Sends SIGTERM, and SIGKILL after `graceMs`.
   *
   * @param isGroupSignalled whether our own process group has had its SIGTERM already
   * @returns the processes that this user may not kill
   */
  async terminate(graceMs: number, isGroupSignalled = false): Promise<number[]> {
    const deadlineMs = performance.now() + graceMs
    const running = this.scan()
    const signalled = isGroupSignalled ? ownGroup() : []
    for (const pid of running) if (!signalled.includes(pid)) sendSignal(pid, 'SIGTERM')
    while (this.scan().length > 0 && performance.now() + POLL_MS < deadlineMs) await sleep(POLL_MS)
    // Stopping them first keeps them from forking between the last scan and the kill.
    const stopped = new Set<number>()
    for (let size = -1; size < stopped.size;) {
      size = stopped.size
      for (const pid of this.scan()) if (sendSignal(pid, 'SIGSTOP')) stopped.add(pid)
    }
    for (const pid of stopped) sendSignal(pid, 'SIGKILL')
    return this.scan().filter((pid) => !stopped.has(pid))
  }
}

/**
 * Kills a child process and its descendants on Windows, which has no signals and no quick way to list processes.
 *
 * @param pid must still be running, because its ID could otherwise belong to another process
 * @returns `pid` if this user may not kill it
 */
export function killWindowsTree(pid: number): number[] {
  // Windows would look for a bare name in the working directory first.
  const taskkill = join(process.env['SystemRoot'] ?? 'C:\\Windows', 'System32', 'taskkill.exe')
  // Its errors name the descendants that survive.
  const { status } = spawnSync(taskkill, ['/f', '/t', '/pid', String(pid)], {
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  try {
    if (status !== 0) process.kill(pid, 'SIGKILL')
    return []
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ESRCH' ? [] : [pid]
  }
}

/** The IDs of the processes in our process group. */
export function ownGroup(): number[] {
  const all = processes()
  const own = all.find(({ pid }) => pid === process.pid)
  return all.filter(({ groupId }) => groupId === own?.groupId).map(({ pid }) => pid)
}

/** @returns false if the process has exited or belongs to another user */
export function sendSignal(pid: number, signal: NodeJS.Signals): boolean {
  try {
    return process.kill(pid, signal)
  } catch {
    return false
  }
}

/** All processes except zombies. */
function processes(): ProcessEntry[] {
  return process.platform === 'linux' ? processesInProc() : processesOfPs()
}

/** Containers often have no `ps`. proc_pid_stat(5) lists the fields. */
function processesInProc(): ProcessEntry[] {
  return readdirSync('/proc')
    .map(Number)
    .filter(Number.isInteger)
    .flatMap((pid) => {
      const stat = procFile(pid, 'stat')
      const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
      const { 0: state, 1: parent, 2: group, 19: startTime } = fields
      if (stat === '' || state === 'Z') return []
      return {
        pid,
        parentPid: Number(parent),
        identity: `${pid} ${startTime}`,
        groupId: Number(group),
      }
    })
}

function processesOfPs(): ProcessEntry[] {
  const ps = spawnSync('/bin/ps', ['-A', '-o', 'pid,ppid,pgid,stat,lstart'], { encoding: 'utf8' })
  return Array.from(
    ps.stdout.matchAll(/^ *(\d+) +(\d+) +(\d+) +[^Z ]\S* +(.*)/gm),
    ([, pid, parent, group, startTime]) => ({
      pid: Number(pid),
      parentPid: Number(parent),
      identity: `${pid} ${startTime}`,
      groupId: Number(group),
    }),
  )
}

function procFile(pid: number, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'latin1')
  } catch {
    return '' // the process has exited or belongs to another user, or the system has no /proc
  }
}
