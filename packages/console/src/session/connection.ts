import { Client, type Credentials, Etcd } from '@etcd-ts/client/web'

/** A way to the cluster. It begins at the member that serves the page, and goes on with others when that one ends. */
export interface Connection {
  readonly etcd: Etcd
  /** The calls as etcd defines them, for what `etcd` has no words for. */
  readonly core: Client
}

/** The member that serves the page. */
export const ownMember = new URL('..', location.href).href

/** @param before the connection that this one follows, and whose members it knows from the start */
export function connect(credentials?: Credentials, before?: Connection): Connection {
  const endpoints = before ? [before.core.endpoint, ...before.core.endpoints] : [ownMember]
  const core = Client.create({ endpoints: [...new Set(endpoints)], credentials })
  return { core, etcd: new Etcd(core) }
}
