import type { PeerHttp } from '../peer-http.ts'

/** What a member runs: a release of etcd such as `3.6.1`, or `ts 3.7.4` for etcd-ts. Undefined if it is unreachable. */
export type Announcement = string | undefined

/** Answers `/version` for the sample members from 2 on. */
export function announcingPeers(others: () => readonly Announcement[]): PeerHttp {
  return {
    request: ({ url }) => {
      const announced = others()[Number(/^http:\/\/m(\d+):2380\/version$/.exec(url)?.[1]) - 2]
      if (announced === undefined) return Promise.reject(new Error('connection refused'))
      const etcdts = announced.startsWith('ts ') ? '0.1.0' : undefined
      const versions = { etcdserver: announced.replace('ts ', ''), etcdcluster: 'not_decided', etcdts }
      return Promise.resolve({ status: 200, headers: {}, body: Buffer.from(JSON.stringify(versions)) })
    },
  }
}
