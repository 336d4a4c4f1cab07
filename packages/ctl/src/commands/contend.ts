/** Lets `lock` and `elect` go on at another member when a write fails with an unknown outcome. */
import { ApiError, errorTable } from '@etcd-ts/api'
import { type Client, RpcError, Session, type SessionOptions } from '@etcd-ts/client'

/** Runs `acquire` in a new session. Each attempt has its own lease, so that a late write of an earlier one has no effect. */
export async function contend<Held>(
  client: Client,
  options: SessionOptions,
  acquire: (session: Session) => Promise<Held>,
): Promise<Held> {
  for (;;) {
    const session = await Session.open(client, options)
    try {
      return await acquire(session)
    } catch (error) {
      await revokeAfter(error, session, options.signal)
    }
  }
}

/** Deletes the session's key by revoking its lease, which is safe to repeat. @throws `error`, unless another member may help */
export async function revokeAfter(error: unknown, session: Session, signal?: AbortSignal): Promise<void> {
  const isUnavailable =
    (error instanceof ApiError || error instanceof RpcError) && error.code === errorTable.timeout.code
  if (!isUnavailable || session.client.endpoints.length < 2) throw error
  await session.close(signal && { signal })
}
