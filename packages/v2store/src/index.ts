export { formatTime } from './rfc3339.ts'
export { eventChunks, eventText } from './event-json.ts'
export { V2Activity, type V2Stats } from './v2-stats.ts'
export { V2Code, V2Error } from './v2-error.ts'
export type { V2Action, V2Event, V2Listing, V2Node, V2Reading } from './v2-event.ts'
export type { V2Image } from './snapshot-format.ts'
export { type ParsedSnapshot, parseSnapshot } from './snapshot-parse.ts'
export {
  V2Store,
  type V2Compare,
  type V2CreateOptions,
  type V2SetOptions,
  type V2StoreOptions,
  type V2UpdateOptions,
} from './v2-store.ts'
export type { V2Watcher, V2WatchEnd, V2WatchOptions } from './watcher-hub.ts'
