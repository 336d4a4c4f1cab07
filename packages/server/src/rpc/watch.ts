import { etcdserverpb } from '@etcd-ts/api'
import type { Method, StreamCall } from '@etcd-ts/grpc'
import type { ServerConfig } from '../config/index.ts'
import type { HeaderSource } from './header.ts'
import { messageBytesMax } from './message-size.ts'
import { WatchStream, type WatchStreamParts } from './watch-stream.ts'
import { WatchWriter } from './watch-writer.ts'

export interface WatchParts
  extends
    HeaderSource,
    Pick<
      WatchStreamParts,
      'watches' | 'authStore' | 'requesters' | 'audit' | 'responseBudget' | 'clock' | 'random' | 'metrics'
    > {
  readonly config: Pick<ServerConfig, 'watchProgressNotifyIntervalMs' | 'maxRequestBytes'>
}

export function watchService(parts: WatchParts): [path: string, method: Method][] {
  const { watches, authStore, requesters, audit, responseBudget, clock, random, metrics, config } = parts
  const streamParts: WatchStreamParts = {
    watches,
    authStore,
    requesters,
    audit,
    responseBudget,
    writer: new WatchWriter(parts),
    clock,
    random,
    metrics,
    progressIntervalMs: config.watchProgressNotifyIntervalMs,
    fragmentBytes: messageBytesMax(config),
  }
  const handle = (call: StreamCall): void => void new WatchStream(call, streamParts)
  return [[etcdserverpb.WatchService.Watch.path, { kind: 'stream', handle }]]
}
