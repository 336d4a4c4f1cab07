import { AuthStore, Passwords } from '@etcd-ts/auth'
import type { Backend } from '@etcd-ts/backend'
import type { Lessor } from '@etcd-ts/lease'
import { type Clock, Scheduler } from '@etcd-ts/platform'
import { SeededRandom, SimBackendFile, SimClock, SimDisk } from '@etcd-ts/testkit'
import { type Rules, rulesAt } from '../../../common/compat/rules.ts'
import { silentLogger } from '../../../common/log/index.ts'
import { failingBarrier } from '../../../common/log/testing/failing-barrier.ts'
import { Access } from '../access.ts'
import { Requesters } from '../requesters.ts'
import { SimpleTokens } from '../simple-tokens.ts'
import { WatchReviews } from '../watch-reviews.ts'

export interface AuthWorld {
  readonly backend?: Backend
  readonly clock?: Clock
  readonly lessor?: Pick<Lessor, 'find'>
  readonly cluster?: { readonly rules: Rules }
}

/** A member's auth components, with simple tokens and authentication disabled. */
export function authParts({
  clock = new SimClock(),
  backend = new SimBackendFile().open({ clock, onWriteFailed: () => undefined }),
  lessor = { find: () => undefined },
  cluster = { rules: rulesAt('3.5.0') },
}: AuthWorld = {}) {
  const authStore = new AuthStore(backend)
  const loop = { appliedIndex: 0, catchUp: () => Promise.resolve() }
  const random = new SeededRandom(1)
  const tokens = new SimpleTokens({
    authStore,
    cluster,
    loop,
    clock,
    random,
    disk: new SimDisk(),
    tokenPath: '/tokens',
    ttlSeconds: 300,
    logger: silentLogger,
  })
  return {
    authStore,
    tokens,
    watchReviews: new WatchReviews({ loop, clock, scheduler: new Scheduler(clock), barrier: failingBarrier }),
    passwords: new Passwords(4),
    access: new Access({ authStore, lessor, cluster }),
    requesters: new Requesters({ authStore, tokens, config: { clientTls: { clientCertAuth: false } } }),
  }
}
