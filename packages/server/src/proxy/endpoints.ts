import type { SrvRecord } from 'node:dns'
import { Resolver } from 'node:dns/promises'
import { splitHostPort, unescapeZone } from '@etcd-ts/data-dir'
import { messageOf } from '@etcd-ts/platform'
import type { ProxyValues } from '../config/index.ts'

/** A member that a proxy may connect to. */
export interface ProxyEndpoint {
  /** `HOST:PORT` */
  readonly address: string
  readonly hostname: string
  readonly port: number
  /** As it was given, or with the scheme of its record. */
  readonly url: string
  /** Those with a higher number are for the time when no other can be reached. */
  readonly priority: number
  /** Its share of the connections, among those of equal priority. */
  readonly weight: number
}

/**
 * The members that the SRV records of `--discovery-srv` name, or else those of `--endpoints`. Records of members without TLS
 * count with `--insecure-discovery` only.
 *
 * @throws Error if there are no such records
 */
export async function endpointsOf(flags: ProxyValues): Promise<ProxyEndpoint[]> {
  const domain = flags.text('discovery-srv')
  if (domain === '') return flags.list('endpoints').map(endpointAt)
  const name = flags.text('discovery-srv-name')
  const suffix = name === '' ? '' : `-${name}`
  const resolver = new Resolver()
  const found: ProxyEndpoint[] = []
  const errors: string[] = []
  for (const [service, isSecure] of [
    ['etcd-client-ssl', true],
    ['etcd-client', false],
  ] as const) {
    try {
      const records = await resolver.resolveSrv(`_${service}${suffix}._tcp.${domain}`)
      if (isSecure || flags.isOn('insecure-discovery'))
        found.push(...records.map((one) => fromRecord(one, isSecure)))
    } catch (error) {
      errors.push(messageOf(error))
    }
  }
  if (found.length === 0) throw new Error(`no members in the SRV records of ${domain}: ${errors.join('; ')}`)
  return found
}

function fromRecord({ name, port, priority, weight }: SrvRecord, isSecure: boolean): ProxyEndpoint {
  const hostname = name.replace(/\.$/, '')
  const address = `${hostname}:${port}`
  return { address, hostname, port, url: `${isSecure ? 'https' : 'http'}://${address}`, priority, weight }
}

/** @param text `HOST:PORT`, with or without a scheme */
function endpointAt(text: string): ProxyEndpoint {
  const address = text.replace(/^\w+:\/\//, '')
  const { host, port } = splitHostPort(address) ?? { host: address, port: '0' }
  return {
    address,
    hostname: address === text ? host : unescapeZone(host),
    port: Number(port),
    url: text,
    priority: 0,
    weight: 0,
  }
}
