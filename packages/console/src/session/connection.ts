import { Client, type Credentials, Etcd } from '@etcd-ts/client/web'

/** A cluster connection. It starts at the member that served the page and fails over to the others. */
export interface Connection {
  readonly etcd: Etcd
  /** The low-level client, for requests that `etcd` does not expose. */
  readonly core: Client
}

/** The URL of the member that served the page. */
export const ownMember = new URL('..', location.href).href

/** @param before the connection being replaced, whose endpoints are inherited */
export function connect(credentials?: Credentials, before?: Connection): Connection {
  const endpoints = before ? [before.core.endpoint, ...before.core.endpoints] : [ownMember]
  const core = Client.create({ endpoints: [...new Set(endpoints)], credentials })
  return { core, etcd: new Etcd(core) }
}
