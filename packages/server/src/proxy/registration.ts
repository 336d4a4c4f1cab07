import { hostname } from 'node:os'
import type { etcdserverpb } from '@etcd-ts/api'
import { Session, type TransportClient } from '@etcd-ts/client'
import { systemClock } from '@etcd-ts/platform'
import type { Logger } from '../common/log/index.ts'

export interface RegistrationOptions {
  readonly client: TransportClient
  readonly prefix: string
  /** The advertised client address of this proxy. */
  readonly address: string
  readonly ttlSeconds: number
  readonly logger: Logger
}

const RETRY_MS = 1000

/** Publishes the proxy's address in a leased key, and registers again whenever the lease is lost. */
export async function stayRegistered(options: RegistrationOptions): Promise<never> {
  const { client, prefix, address, ttlSeconds, logger } = options
  const value = JSON.stringify({ Op: 0, Addr: address, Metadata: JSON.stringify({ name: hostname() }) })
  for (;;) {
    try {
      const session = await Session.open(client, { ttlSeconds: BigInt(ttlSeconds) })
      const [key, bytes] = [`${prefix}/${address}`, value].map((text) => Buffer.from(text)) as [
        Buffer,
        Buffer,
      ]
      await client.kv.put({ key, value: bytes, lease: session.leaseId })
      logger.info('registered the proxy', { address, 'lease-ttl': ttlSeconds })
      const error = await session.done
      logger.warn('lost the proxy registration; registering again', { address, error })
    } catch (error) {
      logger.warn('failed to register the proxy', { address, error })
      await systemClock.sleep(RETRY_MS)
    }
  }
}

/** Lists the registered proxies as members, so that clients that sync their endpoints fail over to proxies only. */
export async function registeredProxies(
  client: TransportClient,
  prefix: string,
): Promise<etcdserverpb.MemberInit[]> {
  const key = Buffer.from(`${prefix}/`)
  const rangeEnd = Buffer.from(`${prefix}0`) // '0' is the byte after '/'
  const { kvs } = await client.kv.range({ key, rangeEnd, serializable: true })
  return kvs.flatMap(({ value }) => {
    const { Addr: address = '', Metadata: metadata = '' } = fieldsOf(Buffer.from(value).toString())
    const { name = '' } = fieldsOf(metadata)
    return address === '' ? [] : [{ name, clientURLs: [address] }]
  })
}

/** Parses the string fields of a JSON object. Any other input yields no fields. */
function fieldsOf(json: string): Partial<Record<string, string>> {
  try {
    const value: unknown = JSON.parse(json)
    return Object.fromEntries(Object.entries(value ?? {}).filter(([, field]) => typeof field === 'string'))
  } catch {
    return {}
  }
}
