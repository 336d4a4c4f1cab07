/** `--require-auth`. `Requesters` rejects every client for as long as this has not succeeded. */
import { ROOT } from '@etcd-ts/auth'
import { messageOf } from '@etcd-ts/platform'
import { hashFor } from '../api/rpc/auth.ts'
import type { MemberParts } from './parts.ts'

const CHECK_MS = 500

/** Resolves once authentication is enabled, or `signal` aborts. */
export async function enableAuth(parts: MemberParts, signal: AbortSignal): Promise<void> {
  const { authStore, clock, logger } = parts
  while (!signal.aborted && !authStore.isEnabled) {
    try {
      await setUpRoot(parts)
      await parts.proposer.proposeAndWait({ authEnable: {} })
      logger.info('enabled authentication, because of --require-auth')
    } catch (error) {
      // Usually another member was faster.
      if ((await clock.sleep(CHECK_MS, signal)) && !authStore.isEnabled)
        logger.warn('failed to enable authentication', { error: messageOf(error) })
    }
  }
}

/** A member without the flag accepts `auth disable`. */
export async function keepAuthEnabled(parts: MemberParts, signal: AbortSignal): Promise<void> {
  while (await parts.clock.sleep(CHECK_MS, signal)) await enableAuth(parts, signal)
}

/** The entries carry no user, so they are denied if authentication has been enabled in the meantime. */
async function setUpRoot(parts: MemberParts): Promise<void> {
  const { authStore, proposer, config } = parts
  const root = { name: ROOT, ...(await hashFor(parts, config.joinPassword)) }
  if (authStore.findUser(ROOT)?.options?.noPassword === true)
    await proposer.proposeAndWait({ authUserDelete: { name: ROOT } })
  // Without authentication, any client could have chosen root's password.
  await proposer.proposeAndWait(
    authStore.findUser(ROOT) === undefined
      ? { authUserAdd: { ...root, options: { noPassword: false } } }
      : { authUserChangePassword: root },
  )
  if (!authStore.roleNames().includes(ROOT)) await proposer.proposeAndWait({ authRoleAdd: { name: ROOT } })
  await proposer.proposeAndWait({ authUserGrantRole: { user: ROOT, role: ROOT } })
}
