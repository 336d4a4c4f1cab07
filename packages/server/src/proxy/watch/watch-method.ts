import type { Method, ResponseBudget } from '@etcd-ts/grpc'
import { guardedClock } from '../../common/log/index.ts'
import { ClientStream } from './client-stream.ts'
import type { FeedParts } from './feed.ts'
import { Feeds } from './feeds.ts'

/**
 * The proxy's Watch method. Each watcher of a client is a `Subscriber` of a `Feed`, which is one watcher at a member.
 * Feeds of the same topic and user merge, and subscribers outlive them, so a client does not notice the loss of a member.
 */
export function watchMethod(parts: FeedParts, responseBudget: ResponseBudget): Method {
  const feeds = new Feeds({ ...parts, clock: guardedClock(parts.clock, parts.barrier) })
  return { kind: 'stream', handle: (call) => void new ClientStream(call, feeds, responseBudget) }
}
