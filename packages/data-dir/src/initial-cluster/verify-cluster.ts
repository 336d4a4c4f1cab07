/**
 * Validates `--initial-cluster`. A member with a WAL ignores that flag, so the checks run at bootstrap and not when
 * flags are parsed.
 */
import { quote } from '@etcd-ts/api'
import { ConfigError } from './config-error.ts'
import { type InitialCluster, formatInitialCluster } from './initial-cluster.ts'
import { type ResolvePorts, UrlComparer } from './same-urls.ts'
import type { EndpointUrl } from './urls.ts'

interface Self {
  readonly name: string
  readonly advertisePeerUrls: readonly EndpointUrl[]
}

/** The list lacks the member's own name. The message is etcd's, which does not show a stray space in the list. */
export class UnlistedNameError extends ConfigError {
  readonly advice: string

  constructor(name: string, listed: readonly string[]) {
    super(`couldn't find local name ${quote(name)} in the initial cluster configuration`)
    const remedy = listed.some((each) => each.trim() === name.trim())
      ? 'remove the spaces around the names, as in a=URL,b=URL'
      : 'set --name to one of them, or add this member to --initial-cluster'
    this.advice = `the initial cluster has the names ${listed.map((each) => quote(each)).join(', ') || '(none)'}; ${remedy}`
  }
}

/**
 * Checks the list of a new cluster: it must contain this member's name with the URLs that it advertises, and no URL twice.
 *
 * @throws ConfigError with etcd's text
 */
export async function verifyNew(self: Self, cluster: InitialCluster, ports: ResolvePorts): Promise<void> {
  const listed = urlsOf(self.name, cluster)
  const difference = await new UrlComparer(ports).difference(self.advertisePeerUrls, listed)
  if (difference !== undefined) throw new ConfigError(describeMismatch(self, listed, difference))
  checkDuplicates('initial cluster', cluster)
}

/**
 * Checks the list of a joining member. The advertised URLs do not matter, because the cluster already knows them.
 *
 * @throws ConfigError with etcd's text
 */
export function verifyExisting(self: Self, cluster: InitialCluster): void {
  urlsOf(self.name, cluster)
  checkDuplicates('initial cluster', cluster)
}

/** @throws ConfigError if the list contains a URL twice */
export function checkDuplicates(what: string, cluster: InitialCluster): void {
  const all = [...cluster.values()].flat().map((url) => url.text)
  if (new Set(all).size < all.length) {
    throw new ConfigError(`${what} ${formatInitialCluster(cluster)} has duplicate url`)
  }
}

function urlsOf(name: string, cluster: InitialCluster): readonly EndpointUrl[] {
  const urls = cluster.get(name)
  if (urls !== undefined) return urls
  throw new UnlistedNameError(name, [...cluster.keys()])
}

function describeMismatch(self: Self, listed: readonly EndpointUrl[], difference: string): string {
  const { name, advertisePeerUrls } = self
  const missing = (urls: readonly EndpointUrl[], from: readonly EndpointUrl[]): readonly EndpointUrl[] =>
    urls.filter((url) => !from.some((one) => one.text === url.text))
  const advertised = advertisePeerUrls.map((url) => url.text).join(',')
  const asCluster = formatInitialCluster(new Map([[name, advertisePeerUrls]]))

  const onlyListed = missing(listed, advertisePeerUrls)
  if (onlyListed.length > 0) {
    const named = onlyListed.map((url) => `${name}=${url.text}`).join(',')
    return `--initial-cluster has ${named} but missing from --initial-advertise-peer-urls=${advertised} (${difference})`
  }
  const onlyAdvertised = missing(advertisePeerUrls, listed)
  if (onlyAdvertised.length > 0) {
    const texts = onlyAdvertised.map((url) => url.text).join(',')
    return `--initial-advertise-peer-urls has ${texts} but missing from --initial-cluster=${asCluster}`
  }
  return `failed to resolve ${advertised} to match --initial-cluster=${asCluster} (${difference})`
}
