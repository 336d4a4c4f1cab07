import { type Clock, messageOf } from '@etcd-ts/platform'
import type { LogRotation } from '../../common/config/log-settings.ts'
import type { Logger } from '../../common/log/index.ts'
import { RotatingFile } from '../../common/log/rotating-file.ts'
import { SpecialFile } from '../../common/log/special-file.ts'

/** At most 1 GiB in total. */
const rotation: LogRotation = {
  sizeMegabytesMax: 64,
  ageDaysMax: 0,
  backupsMax: 15,
  localTime: false,
  compress: false,
}

const RETRY_MS = 20
/** With this much unwritten, the records of denied requests are dropped. They alone can then never block writes. */
const DENIALS_BYTES_MAX = 4 * 1024 * 1024
/** With this much unwritten, new writes are rejected. */
const UNWRITTEN_BYTES_MAX = 16 * 1024 * 1024
const NEWLINE = 0x0a

type Output = Pick<RotatingFile, 'append' | 'close'>

/** The file named by `--audit-file`: one JSON object per line. Lines are buffered, and written without blocking. */
export class AuditFile {
  readonly #output: Output
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #timeoutMs: number
  /** The lines that have not been passed to the output. As a small buffer, each could keep a whole slab of Node's pool alive. */
  #lines: string[] = []
  #addedBytes = 0
  #writtenBytes = 0
  /** In ascending order. */
  readonly #waiters: { readonly untilBytes: number; resolve(isWritten: boolean): void }[] = []
  #draining: Promise<void> | undefined
  #dropped = 0
  #lastError: unknown
  #isStalled = false
  #isClosed = false

  /**
   * @param timeoutMs the file counts as stalled once it has accepted nothing for this long, and until it has accepted everything
   * @throws ConfigError if the file cannot be opened
   */
  constructor(
    path: string,
    timeoutMs: number,
    { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  ) {
    const special = SpecialFile.at(path)
    this.#output = special === undefined ? new RotatingFile(path, rotation, clock) : lineByLine(special)
    this.#clock = clock
    this.#logger = logger
    this.#timeoutMs = timeoutMs
  }

  /** Whether a new write must be rejected, because its record might never be written. */
  get isBlocked(): boolean {
    return this.#isStalled || this.#unwrittenBytes >= UNWRITTEN_BYTES_MAX
  }

  /** The offset at which records are waiting to be written, if any are. */
  get waitingAt(): number | undefined {
    return this.#unwrittenBytes > 0 ? this.#writtenBytes : undefined
  }

  get #unwrittenBytes(): number {
    return this.#addedBytes - this.#writtenBytes
  }

  /**
   * Appends a timestamped record. `fields` must not contain values, passwords or tokens.
   *
   * @param isChange whether the request may have changed something; such a record is never dropped
   */
  write(fields: object, isChange: boolean): void {
    if (this.#isClosed) return
    if (!isChange && this.#unwrittenBytes >= DENIALS_BYTES_MAX) {
      this.#dropped++
      return
    }
    // oxlint-disable-next-line no-restricted-globals -- formats a time from the injected clock
    const time = new Date(this.#clock.wallMs()).toISOString()
    const line = `${recordText({ time, ...fields })}\n`
    this.#lines.push(line)
    this.#addedBytes += Buffer.byteLength(line)
    this.#draining ??= this.#drain()
  }

  /** Resolves to true once all records so far have been written, or to false if the file stalls first. */
  written(): Promise<boolean> {
    if (this.#isStalled || this.#isClosed) return Promise.resolve(false)
    if (this.#unwrittenBytes === 0) return Promise.resolve(true)
    return new Promise((resolve) => this.#waiters.push({ untilBytes: this.#addedBytes, resolve }))
  }

  /** Writes the remaining records, unless the file stalls. */
  async close(): Promise<void> {
    await this.written()
    this.#isClosed = true
    if (this.#draining === undefined) this.#output.close()
    else this.#logger.error('closed the audit log with unwritten records', { bytes: this.#unwrittenBytes })
  }

  async #drain(): Promise<void> {
    // The records of one batch of entries share a write.
    await Promise.resolve()
    while (this.#lines.length > 0 && !this.#isClosed) {
      let rest = Buffer.from(this.#lines.join(''))
      this.#lines = []
      while (rest.length > 0 && !this.#isClosed) {
        const count = await this.#append(rest)
        rest = rest.subarray(count)
        this.#writtenBytes += count
        const waiting = this.#waiters.findIndex(({ untilBytes }) => untilBytes > this.#writtenBytes)
        for (const waiter of this.#waiters.splice(0, waiting < 0 ? Infinity : waiting)) waiter.resolve(true)
      }
    }
    this.#draining = undefined
    if (this.#isClosed) this.#output.close()
    else this.#caughtUp()
  }

  /** Retries until the output accepts some of `bytes`, or the file is closed. @returns how many it has accepted */
  async #append(bytes: Uint8Array): Promise<number> {
    const timer = this.#clock.setTimer(this.#timeoutMs, () => this.#stalled())
    this.#lastError = undefined
    let count = 0
    while (count === 0 && !this.#isClosed) {
      try {
        count = await this.#output.append(bytes)
      } catch (error) {
        this.#lastError = error
        await this.#clock.sleep(RETRY_MS)
      }
    }
    timer.cancel()
    return count
  }

  #stalled(): void {
    if (this.#isStalled) return
    this.#isStalled = true
    const error = this.#lastError === undefined ? 'i/o timeout' : messageOf(this.#lastError)
    this.#logger.warn('cannot write the audit log; rejecting writes', { error })
    for (const waiter of this.#waiters.splice(0)) waiter.resolve(false)
  }

  #caughtUp(): void {
    if (this.#isStalled) this.#logger.info('the audit log has caught up; accepting writes')
    if (this.#dropped > 0)
      this.#logger.error('dropped audit records of denied requests', { count: this.#dropped })
    this.#isStalled = false
    this.#dropped = 0
  }
}

/** A short write to a pipe is atomic, so the lines of other writers, such as the log, do not tear these. */
function lineByLine(file: SpecialFile): Output {
  return {
    append: async (bytes) => file.write(bytes.subarray(0, bytes.indexOf(NEWLINE) + 1)),
    close: () => file.close(),
  }
}

/** A field of a record that is already JSON. A request can be too large and too deep for `JSON.stringify`. */
export class JsonText {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

function recordText(fields: object): string {
  const members = Object.entries(fields)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `"${name}":${value instanceof JsonText ? value.text : JSON.stringify(value)}`)
  return `{${members.join()}}`
}
