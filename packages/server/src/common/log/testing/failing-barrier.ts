import { Barrier } from '@etcd-ts/platform'

/** A barrier that hides nothing: what it catches fails the running test as an uncaught exception. */
export const failingBarrier = new Barrier((error) =>
  queueMicrotask(() => {
    throw error
  }),
)
