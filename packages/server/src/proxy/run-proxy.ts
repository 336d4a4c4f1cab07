import { withoutUrlPasswords } from '@etcd-ts/api'
import { messageOf, systemClock } from '@etcd-ts/platform'
import {
  type ProxyArguments,
  defaultLogSettings,
  ineffectiveProxyFlags,
  parseUrl,
} from '../common/config/index.ts'
import { type Logger, createBarrier, createLogger } from '../common/log/index.ts'
import { endpointsOf } from './endpoints.ts'
import { Gateway } from './gateway.ts'
import { startGrpcProxy } from './grpc-proxy.ts'

/** etcd substitutes this for `--retry-delay=0`. */
const UNSET_RETRY_DELAY_MS = 5 * 60_000

/** Runs `etcd gateway start` or `etcd grpc-proxy start` until the process is signalled. */
export async function runProxy(
  { command, flags }: ProxyArguments,
  onListening: (logger: Logger) => void,
): Promise<void> {
  const level = command === 'grpc-proxy' && flags.isOn('debug') ? 'debug' : 'info'
  const logger = createLogger({ ...defaultLogSettings, level }, systemClock, `etcdmain/${command}`)
  for (const flag of ineffectiveProxyFlags[command].filter((name) => flags.isGiven(name))) {
    logger.warn('flag has no effect in this proxy', { flag })
  }
  try {
    if (command === 'gateway' && flags.text('trusted-ca-file') !== '')
      throw new Error(
        'the gateway verifies no certificates; remove --trusted-ca-file, and give that file to the members and clients',
      )
    const endpoints = await endpointsOf(flags)
    if (command === 'grpc-proxy') await startGrpcProxy(flags, endpoints, logger)
    else {
      const retryDelayMs = flags.milliseconds('retry-delay') || UNSET_RETRY_DELAY_MS
      const barrier = createBarrier({ logger, clock: systemClock, metrics: { internalErrors: 0 } })
      const gateway = new Gateway({ endpoints, retryDelayMs, barrier, clock: systemClock, logger })
      await gateway.listen(parseUrl(`http://${flags.text('listen-addr')}`))
    }
    onListening(logger)
  } catch (error) {
    logger.close()
    process.stderr.write(`${withoutUrlPasswords(messageOf(error))}\n`)
    process.exit(1)
  }
}
