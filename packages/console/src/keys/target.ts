import type { Target } from '@etcd-ts/client/key-tools'
import { request } from '../session/session.ts'

/** The target size of a page, small enough to keep the UI responsive. */
export const PAGE_BYTES = 500_000

/** Sends requests as the current user. */
export const target: Target = (send) => request((_, { core }) => send(core))
