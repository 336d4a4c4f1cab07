/** A member inside of another program. It leaves the program's signals, exit code and environment variables alone. */
import { systemClock } from '@etcd-ts/platform'
import { type FlagOptions, type ServerConfig, isLogOption, readMemberOptions } from '../config/index.ts'
import { type EmbeddedMember, runMember } from './embedded-member.ts'
import { type Logger, type ProgramLogger, createLogger, loggerInto, silentLogger } from '../log/index.ts'
import { makeTemporaryDirectory } from './temporary-directory.ts'

/** `etcd`'s flags in camel case, and what only a program can give. */
export interface MemberOptions extends Omit<FlagOptions, 'logger'> {
  /** Takes the member's log from `logLevel` on, like `console`. Default: `logOutputs`; without any option for the log there is none. */
  readonly logger?: ProgramLogger | undefined
  /** Ends the start: a member waits for the others of its cluster for as long as that takes. */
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
 * Without `dataDir` its data is in a temporary folder, is not synced to the disk, and is gone after `close()`. Without addresses it
 * listens on this machine alone, on free ports.
 *
 * @returns it once it answers
 * @throws Error that names a wrong option, an address that is taken, or what is wrong with the folder
 */
export async function startMember(options: MemberOptions = {}): Promise<EmbeddedMember> {
  const { logger: target, signal, ...flags } = options
  signal?.throwIfAborted()
  const { listenClientUrls = ANY_PORT, listenPeerUrls = ANY_PORT } = flags
  const config = readMemberOptions({ ...flags, listenClientUrls, listenPeerUrls })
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

/** Where the log goes: to the program, where the options say, or nowhere. */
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
