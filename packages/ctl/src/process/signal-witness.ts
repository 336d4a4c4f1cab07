/**
 * Tells a signal that was sent to this process alone from one that its children have received too: from the terminal,
 * `kill -- -PGID`, `timeout` or systemd. A signal does not say where it was sent, so an idle shell in our process group
 * reports those that it receives.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { type Interface, createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'

/** `timeout` and systemd signal their own child first, and the other processes right afterwards. */
const SPREAD_MS = 100
/** The shell may have been paused or killed. A report that is older than this belongs to another signal. */
const RESPONSE_MS_MAX = 1000

/** Prints the name of each signal, and `synced` at the start and for each line of input. A signal makes `read` fail. */
const SCRIPT = `for name do trap "echo $name; trapped=1" "\${name#SIG}"; done
echo synced
while :; do if read line; then echo synced; elif [ "$trapped" ]; then trapped=; else exit; fi; done`

export class SignalWitness {
  /** Resolves once signals are being reported. */
  readonly ready: Promise<void>
  readonly #shell: ChildProcess
  readonly #lines: Interface
  readonly #reportedMs = new Map<string, number>()

  constructor(signals: readonly NodeJS.Signals[]) {
    const shell = spawn('/bin/sh', ['-c', SCRIPT, 'sh', ...signals], {
      stdio: ['pipe', 'pipe', 'ignore'],
      env: {},
    })
    // Without the shell, every signal counts as sent to this process alone.
    shell.on('error', () => undefined).stdin.on('error', () => undefined)
    this.#shell = shell
    this.#lines = createInterface(shell.stdout).on('line', (line) => {
      if (line === 'synced') this.#lines.emit('synced')
      else this.#reportedMs.set(line, performance.now())
    })
    this.ready = this.#synced()
  }

  /** Whether the rest of the process group has also received the signal that this process has just received. */
  async hasReceived(signal: NodeJS.Signals): Promise<boolean> {
    const sinceMs = performance.now() - RESPONSE_MS_MAX
    await sleep(SPREAD_MS)
    this.#shell.stdin!.write('\n')
    await this.#synced()
    const reportedMs = this.#reportedMs.get(signal) ?? -Infinity
    this.#reportedMs.delete(signal)
    return reportedMs > sinceMs
  }

  close(): void {
    this.#shell.kill('SIGKILL')
  }

  async #synced(): Promise<void> {
    await once(this.#lines, 'synced', { signal: AbortSignal.timeout(RESPONSE_MS_MAX) }).catch(() => undefined)
  }
}
