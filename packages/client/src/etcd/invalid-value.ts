/** How a stored value that its codec rejects is reported. */
import type { Log } from '../core/log.ts'
import { EtcdError, type Outcome } from './errors.ts'

/** A stored value that the store's codec rejects. Its `reason` is `invalidValue`, and its `cause` the codec's error. */
export class InvalidValueError extends EtcdError {
  /** The key, relative to the prefix of the store that read it. */
  readonly key: string
  /** The key with its prefix, as `etcdctl` takes it. */
  readonly fullKey: string
  /** The revision at which the value was written. Pass it to `ifRevision` to replace or delete only this value. */
  readonly revision: number

  /** Also matches errors from a second installed copy of the client. */
  static override [Symbol.hasInstance](error: unknown): error is InvalidValueError {
    return error instanceof EtcdError && error.reason === 'invalidValue' && 'fullKey' in error
  }

  /** @internal */
  constructor(
    { key, fullKey, revision }: Pick<InvalidValueError, 'key' | 'fullKey' | 'revision'>,
    cause: unknown,
    outcome: Outcome = 'failed',
  ) {
    super('invalidValue', `cannot read ${locationOf(key, revision)}: ${textOfError(cause)}`, {
      cause,
      outcome,
    })
    this.key = key
    this.fullKey = fullKey
    this.revision = revision
  }
}

/** Decodes what a write has returned. A malformed value in it must not look as if the write had had no effect. */
export function afterWrite<Result>(decode: () => Result): Result {
  try {
    return decode()
  } catch (error) {
    throw error instanceof InvalidValueError ? new InvalidValueError(error, error.cause, 'unknown') : error
  }
}

/** The option of everything that follows keys over time, and skips a value that the codec rejects. */
export interface InvalidValueOptions {
  /**
   * Called for each value that is skipped because the codec rejects it. If it throws, its error is logged and reading
   * goes on. Default: a warning to the client's `logger`, or to the console.
   */
  readonly onInvalid?: ((error: InvalidValueError) => unknown) | undefined
}

/** Calls `onInvalid`, or logs the value without one. Never throws. */
export function reportInvalid(error: InvalidValueError, { onInvalid }: InvalidValueOptions, log: Log): void {
  const warn = (): void =>
    log.warn(`skipped the value of ${locationOf(error.fullKey, error.revision)}: ${textOfError(error.cause)}`)
  new Promise((resolve) => resolve((onInvalid ?? warn)(error))).catch((failure: unknown) => {
    warn()
    log.warn(`onInvalid failed: ${failure instanceof Error ? failure.stack : textOfError(failure)}`)
  })
}

export function textOfError(error: unknown): string {
  try {
    return String(error instanceof Error ? error.message : error)
  } catch {
    // Applications can throw anything, such as an object without a prototype.
    return 'an error that cannot be converted to a string'
  }
}

function locationOf(key: string, revision: number): string {
  return `${JSON.stringify(key)} at revision ${revision}`
}
