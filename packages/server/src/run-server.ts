import {
  type SchedulerOptions,
  collectShortLivedBuffers,
  decodeText,
  errorCode,
  messageOf,
  releaseMemoryPeriodically,
  sendUnixDatagram,
  setV8Flags,
  sharedOutputStream,
  systemClock,
  systemDisk,
} from '@etcd-ts/platform'
import { dataPaths } from '@etcd-ts/data-dir'
import { allowsColor } from '@etcd-ts/platform/terminal'
import { isHangupIgnored } from '@etcd-ts/platform/hangup'
import { exitByBrokenPipe, keepStreamFlags } from '@etcd-ts/platform/standard-streams'
import { describeStartFailure } from './storage/bootstrap/start-failure.ts'
import {
  type ServerConfig,
  defaultLogSettings,
  misleadingVariable,
  parseProxyArguments,
  parseServerArguments,
} from './common/config/index.ts'
import { exitWhenFlushed } from './exit.ts'
import { consoleNotice } from './member/frontend/console-notice.ts'
import { type ServedMember, serveMember } from './member/lifecycle/serve-member.ts'
import {
  type LogFields,
  type RootLogger,
  createLogger,
  writeNotes,
  writeToTerminal,
  type Logger,
} from './common/log/index.ts'
import { runProxy } from './proxy/run-proxy.ts'

export interface RunServerOptions {
  /** Called once the member serves clients, with the client addresses and the console URL, if any. */
  readonly onReady?: (addresses: readonly string[], consoleUrl: string | undefined) => void
  /** For tests that slice long work more finely. */
  readonly scheduler?: SchedulerOptions
}

/** The `etcd` program: runs a member or a proxy until it receives a signal. `argv` omits the program name. */
export async function runServer(
  argv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
  options: RunServerOptions = {},
): Promise<void> {
  keepStreamFlags(sharedOutputStream)
  // A proxy never reports that it is ready, and a member with much data or without a quorum takes long.
  systemClock.setTimer(1000, () => setV8Flags('server'))
  const proxy = parseProxyArguments(argv)
  if (proxy !== undefined) {
    if (process.pid === 1) process.on('SIGINT', exitBySignal).on('SIGTERM', exitBySignal)
    return runProxy(proxy, (logger) => notifySystemd(env, logger))
  }
  const parsed = parseServerArguments(argv, env, (path) => decodeText(systemDisk.readFile(path)))
  if (parsed.kind === 'exit') {
    const logger = createLogger(defaultLogSettings, systemClock, 'etcdmain')
    writeNotes(logger, parsed.notes)
    logger.close()
    for (const stream of [process.stdout, process.stderr]) stream.on('error', exitUnwritten)
    process.stdout.write(parsed.stdout)
    process.stderr.write(parsed.stderr)
    return exitWhenFlushed(parsed.code)
  }
  let logger: RootLogger
  try {
    logger = createLogger(parsed.config.log, systemClock, 'etcdmain')
  } catch (error) {
    logger = createLogger(defaultLogSettings, systemClock, 'etcdmain')
    logger.fatal('failed to open the log outputs', { error: messageOf(error) })
    logger.close()
    return exitWhenFlushed(1)
  }
  writeNotes(logger, parsed.notes)
  const variable = misleadingVariable(parsed.config, env, systemDisk)
  if (variable !== undefined) {
    const error = `the quotes, spaces or line ending in ${variable} would name another directory; remove them`
    logger.fatal('invalid configuration', { error, 'variable-value': env[variable] })
    logger.close()
    return exitWhenFlushed(1)
  }
  const onReady = (addresses: readonly string[], consoleUrl: string | undefined): void => {
    setV8Flags('server')
    notifySystemd(env, logger)
    writeToTerminal(
      parsed.config.log,
      systemClock,
      consoleNotice(consoleUrl, parsed.config, allowsColor(env)),
    )
    options.onReady?.(addresses, consoleUrl)
  }
  await runMember(parsed.config, logger, { ...options, onReady })
}

function exitUnwritten(error: Error): never {
  if (errorCode(error) === 'EPIPE') exitByBrokenPipe()
  throw error
}

/** Runs a member until it is signalled, is removed from the cluster, or fails. */
async function runMember(config: ServerConfig, logger: RootLogger, options: RunServerOptions): Promise<void> {
  const fail = (message: string, fields: LogFields): never => {
    logger.fatal(message, fields)
    logger.close()
    process.exit(1)
  }
  const failToStart = (error: unknown): never => {
    const { message, advice } = describeStartFailure(error, dataPaths(config.dataDir, config.walDir))
    // Logging an Error adds its stack trace, which only unexpected failures need.
    return fail(message, advice === undefined ? { error } : { error: messageOf(error), advice })
  }
  let member: ServedMember | undefined
  let stoppedBy: NodeJS.Signals | undefined
  const finish = (): void => {
    logger.close()
    if (stoppedBy === undefined) process.exit(0)
    exitBySignal(stoppedBy)
  }
  const stop = (signal: NodeJS.Signals): void => {
    logger.info('received signal; shutting down', { signal })
    stoppedBy ??= signal
    const supervisor = member?.supervisor
    // A member that is not open has nothing to hand over, and survives an exit at any moment.
    if (supervisor === undefined || !('member' in supervisor.phase || supervisor.phase.is === 'stopped'))
      finish()
    else supervisor.stop('gracefully')
  }
  process.on('SIGINT', stop)
  process.on('SIGTERM', stop)
  const refresh = (signal: NodeJS.Signals): void => {
    logger.info('received signal; checking the TLS files for changes', { signal })
    member?.refreshCertificates()
  }
  onHangup(refresh, stop)
  const fatal = (error: unknown): never => fail('the member cannot continue', { error })
  member = await serveMember(config, { logger, scheduler: options.scheduler, removed() {}, fatal }).catch(
    failToStart,
  )
  member.stopped.then(finish, (error: unknown) =>
    stoppedBy === undefined ? failToStart(error) : fatal(error),
  )
  collectShortLivedBuffers()
  releaseMemoryPeriodically().catch((error: unknown) =>
    logger.warn('failed to release unused memory', { error: messageOf(error) }),
  )
  await member.ready
  options.onReady?.(member.addresses, member.consoleUrl)
}

/** SIGHUP reloads the certificates, or stops the member if it means that the controlling terminal has closed. */
function onHangup(refresh: (signal: NodeJS.Signals) => void, stop: (signal: NodeJS.Signals) => void): void {
  const needsTerminal = hasTerminal() && !isHangupIgnored()
  process.on('SIGHUP', (signal) => (needsTerminal && !hasTerminal() ? stop(signal) : refresh(signal)))
}

/** Whether the process has a controlling terminal. Becomes false when the terminal is closed. */
function hasTerminal(): boolean {
  try {
    systemDisk.open('/dev/tty', 'read').close()
    return true
  } catch {
    return false
  }
}

/** Re-raises the signal, so that a supervisor sees the cause. PID 1 ignores default actions and exits instead. */
function exitBySignal(signal: NodeJS.Signals): void {
  if (process.pid === 1) process.exit(0)
  process.removeAllListeners(signal)
  process.kill(process.pid, signal)
}

/** Reports readiness for units with `Type=notify`. By default, systemd accepts that only from the unit's main process. */
function notifySystemd(env: Readonly<Record<string, string | undefined>>, logger: Logger): void {
  const address = env['NOTIFY_SOCKET']
  if (!address) return
  sendUnixDatagram(address, 'READY=1').catch((error: unknown) =>
    logger.warn('failed to notify systemd for readiness', { error: messageOf(error) }),
  )
}
