import type { SrvRecord } from 'node:dns'
import { splitHostPort, unescapeZone } from '@etcd-ts/data-dir'
import { messageOf } from '@etcd-ts/platform'
import { lookupServices } from '@etcd-ts/platform/dns'
import type { ProxyValues } from '../common/config/index.ts'

export interface ProxyEndpoint {
  /** `HOST:PORT` */
  readonly address: string
  readonly hostname: string
  readonly port: number
  /** As given in `--endpoints`, or built from the SRV record. */
  readonly url: string
  /** SRV priority. A higher value is used only when no endpoint with a lower one is reachable. */
  readonly priority: number
  /** SRV weight: the share of connections among endpoints of equal priority. */
  readonly weight: number
}

/**
 * Resolves the SRV records of `--discovery-srv`, or else parses `--endpoints`. Records for members without TLS are
 * used only with `--insecure-discovery`.
 *
 * @throws Error if discovery finds no usable record
 */
export async function endpointsOf(flags: ProxyValues): Promise<ProxyEndpoint[]> {
  const domain = flags.text('discovery-srv')
  if (domain === '') return flags.list('endpoints').map(endpointAt)
  const name = flags.text('discovery-srv-name')
  const suffix = name === '' ? '' : `-${name}`
  const found: ProxyEndpoint[] = []
  const errors: string[] = []
  for (const [service, isSecure] of [
    ['etcd-client-ssl', true],
    ['etcd-client', false],
  ] as const) {
    try {
      const records = await lookupServices(`_${service}${suffix}._tcp.${domain}`)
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
export function endpointAt(text: string): ProxyEndpoint {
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
