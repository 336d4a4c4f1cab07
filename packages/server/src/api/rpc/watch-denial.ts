/** How a member or the gRPC proxy tells a client that an established watcher has lost its permission. */
import { errorTable } from '@etcd-ts/api'
import { Code, type Metadata, type Status } from '@etcd-ts/grpc'
import { isRenewingGoClient } from '../../common/compat/watch-resumption.ts'

/**
 * The gRPC proxy sends this metadata, and gets a header of the same name. Its value is equal for all tokens of one user and
 * password, whose watchers lose their permission together, and so can be shared.
 */
export const SHARING_METADATA = 'x-etcd-watch-sharing'
/** Sent to the proxy with a `denialStatus`. It tells which of the proxy's watchers need a progress notification to resume. */
export const COMPACTION_TRAILER = 'x-etcd-compact-revision'

const PREFIX = 'cannot resume a watcher: '

/**
 * After this status, clients authenticate again and recreate their watchers. Those that are permitted resume, and the
 * others get etcd's error.
 *
 * @param reason the cancel reason with which etcd would reject the watcher
 */
export function denialStatus(reason: string): Status {
  return { code: Code.Unavailable, message: PREFIX + reason }
}

/** The reason in the message of a `denialStatus`. Undefined for any other. */
export function denialIn(message: string): string | undefined {
  return message.startsWith(PREFIX) ? message.slice(PREFIX.length) : undefined
}

/**
 * Whether a denial ends a stream that has other watchers, instead of cancelling one of them. Rejected credentials concern them all.
 * etcd's Go client discards the reason of a cancellation, so it learns of the denial only by resuming.
 */
export function endsOtherWatchers(reason: string, metadata: Metadata): boolean {
  return !reason.endsWith(errorTable.permissionDenied.text) || isRenewingGoClient(metadata)
}
