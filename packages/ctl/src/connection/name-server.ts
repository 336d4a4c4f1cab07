import { getServers } from 'node:dns'

/** The suffix ` on SERVER:PORT` that Go adds to DNS lookup errors. */
export function onNameServer(): string {
  const [server] = getServers()
  if (server === undefined) return ''
  const hasPort = /\]:|^[^:]*:\d+$/.test(server)
  return ` on ${hasPort ? server : `${server.includes(':') ? `[${server}]` : server}:53`}`
}
