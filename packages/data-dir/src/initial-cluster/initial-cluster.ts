import { messageOf } from '@etcd-ts/platform'
import { ConfigError } from './config-error.ts'
import { parseUrl, type EndpointUrl } from './urls.ts'

/** The peer URLs of each member of a new cluster, by name. */
export type InitialCluster = ReadonlyMap<string, readonly EndpointUrl[]>

/**
 * Parses NAME=URL,NAME=URL. A name is repeated for each of its URLs.
 *
 * @throws ConfigError
 */
export function parseInitialCluster(text: string): InitialCluster {
  const texts = new Map<string, string[]>()
  for (const entry of text.split(',')) {
    if (entry === '') continue
    const equals = entry.indexOf('=')
    const name = equals < 0 ? entry : entry.slice(0, equals)
    const urls = texts.get(name) ?? []
    urls.push(equals < 0 ? '' : entry.slice(equals + 1))
    texts.set(name, urls)
  }
  try {
    return new Map([...texts].map(([name, urls]) => [name, sortByText(urls.map((url) => parseUrl(url)))]))
  } catch (error) {
    throw new ConfigError(`error setting up initial cluster: ${messageOf(error)}`, { cause: error })
  }
}

function sortByText(urls: readonly EndpointUrl[]): readonly EndpointUrl[] {
  return [...urls].sort((a, b) => (a.text < b.text ? -1 : a.text > b.text ? 1 : 0))
}

/** The canonical form of the list: sorted, with a NAME=URL for each URL. */
export function formatInitialCluster(cluster: InitialCluster): string {
  return [...cluster]
    .flatMap(([name, urls]) => urls.map((url) => `${name}=${url.text}`))
    .sort()
    .join(',')
}
