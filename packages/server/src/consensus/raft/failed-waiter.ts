import { GrpcError, InternalStatus } from '@etcd-ts/grpc'
import type { Barrier } from '@etcd-ts/platform'

/** Handles an exception from the callback of a proposal or read, which must fail only that request and never Raft or apply. */
export function failWaiter(
  barrier: Barrier,
  waiter: { failed(error: unknown): void },
  exception: unknown,
): void {
  const { code, message } = new InternalStatus(exception)
  barrier.fail(exception, () => waiter.failed(new GrpcError(code, message)))
}
