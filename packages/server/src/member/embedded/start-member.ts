/** A member embedded in an application. It does not touch the process's signal handlers, exit code or environment. */
import { systemClock } from '@etcd-ts/platform'
import {
  type FlagOptions,
  type ServerConfig,
  isLogOption,
  readMemberOptions,
} from '../../common/config/index.ts'
import { type EmbeddedMember, runMember } from './embedded-member.ts'
import {
  type Logger,
  type ProgramLogger,
  createLogger,
  loggerInto,
  silentLogger,
} from '../../common/log/index.ts'
import { makeTemporaryDirectory } from './temporary-directory.ts'

/** The options of `startMember`: every server flag in camel case (`--data-dir` is `dataDir`), plus the following. */
export interface MemberOptions extends Omit<FlagOptions, 'logger'> {
  /**
   * Receives log lines at `logLevel` and above; `console` works. Without it, the member logs to `logOutputs` if any
   * log option is set, and otherwise not at all.
   */
  readonly logger?: ProgramLogger | undefined
  /** Cancels the start. Without it, a member waits indefinitely for a quorum. */
  readonly signal?: AbortSignal | undefined
}

const ANY_PORT = ['http://127.0.0.1:0']

/**
 * Starts a member in this process.
 *
 * ```ts
 * const member = await startMember({ dataDir: './data', listenClientUrls: ['http://127.0.0.1:2379'] })
 * await member.client().put('/greeting', 'hello')
 * await member.close()
 * ```
 *
 * Without `dataDir`, the member uses a temporary directory, skips fsync, and removes the data on `close()`. Without
 * listen URLs, it listens on free ports of 127.0.0.1.
 *
 * @returns the member, once it serves requests
 * @throws ConfigError or Error if an option is invalid, an address is in use, or the data directory cannot be opened
 */
export async function startMember(options: MemberOptions = {}): Promise<EmbeddedMember> {
  const { logger: target, signal, ...flags } = options
  signal?.throwIfAborted()
  const config = readMemberOptions(flags, { listenClientUrls: ANY_PORT, listenPeerUrls: ANY_PORT })
  const log = openLog(target, flags, config)
  if (flags.dataDir !== undefined) return runMember(config, { ...log, signal })
  const directory = await makeTemporaryDirectory()
  const close = async (): Promise<void> => {
    log.close()
    await directory.remove()
  }
  const unsynced = { ...config, dataDir: directory.path, unsafeNoFsync: true }
  return runMember(unsynced, { logger: log.logger, close, signal })
}

/** Logs to `target` if it is given, otherwise as the log options say, otherwise nowhere. */
export function openLog(
  target: ProgramLogger | undefined,
  flags: FlagOptions,
  config: ServerConfig,
): { readonly logger: Logger; close(): void } {
  const hasLogOption = Object.entries(flags).some(([name, value]) => value !== undefined && isLogOption(name))
  if (target === undefined && hasLogOption) {
    const logger = createLogger(config.log, systemClock, 'etcdmain')
    return { logger, close: () => logger.close() }
  }
  return {
    logger: target === undefined ? silentLogger : loggerInto(target, config.log.level),
    close: () => undefined,
  }
}
