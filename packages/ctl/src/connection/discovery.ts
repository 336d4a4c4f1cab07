import { lookupServices } from '@etcd-ts/platform/dns'
import { messageOf } from '@etcd-ts/platform/error-texts'
import { ExitCode, ExitError } from '../process/exit.ts'
import { onNameServer } from './name-server.ts'

export interface DiscoveryOptions {
  /** Appended to the name of the service: `etcd-client-NAME`. */
  readonly serviceSuffix: string
  /** Whether to include the records of members without TLS. */
  readonly insecure: boolean
}

/**
 * Resolves client URLs from the SRV records of `domain`: `_etcd-client-ssl._tcp` for https and `_etcd-client._tcp`
 * for http.
 *
 * @throws ExitError if there are no records
 */
export async function discover(
  domain: string,
  { serviceSuffix, insecure }: DiscoveryOptions,
): Promise<string[]> {
  const suffix = serviceSuffix === '' ? '' : `-${serviceSuffix}`
  const lookUp = async (service: string, scheme: string): Promise<string[]> => {
    const name = `_${service}${suffix}._tcp.${domain}`
    const records = await lookupServices(name).catch((error: unknown) => {
      throw new Error(`lookup ${name}${onNameServer()}: ${lookupErrorText(error)}`, { cause: error })
    })
    return records.map(({ name: target, port }) => `${scheme}://${target.replace(/\.$/, '')}:${port}`)
  }
  const [secure, plain] = await Promise.allSettled([
    lookUp('etcd-client-ssl', 'https'),
    lookUp('etcd-client', 'http'),
  ])
  const found = secure.status === 'fulfilled' ? secure.value : []
  if (insecure && plain.status === 'fulfilled') found.push(...plain.value)
  if (found.length > 0) return found
  const errors = [secure, plain].flatMap((look) =>
    look.status === 'rejected' ? [messageOf(look.reason)] : [],
  )
  throw new ExitError(ExitCode.Error, `dns lookup errors: ${errors.join(' and ')}`)
}

function lookupErrorText(error: unknown): string {
  const { code } = error as NodeJS.ErrnoException
  return code === 'ENOTFOUND' || code === 'ENODATA' ? 'no such host' : messageOf(error)
}
