/** Opens a member, after giving it an identity or repairing its database if it needs that. */
import type { AutoPorts } from '../auto-start/auto-ports.ts'
import { NOT_JOINED } from '../auto-start/newcomer.ts'
import { openAuto } from '../auto-start/open-auto.ts'
import type { ServerConfig } from '../config/index.ts'
import type { MemberPorts } from '../member/member-ports.ts'
import { Member } from '../member/member.ts'
import type { FetchPorts } from '../repair/fetch-snapshot.ts'
import { isRepairable, repairDatabase } from '../repair/repair-database.ts'
import type { Listeners } from './listeners.ts'
import { servePeersWith, turnClientsAway } from './unopened.ts'

/** A disk that corrupts each new copy must not keep the other members busy. */
const PAUSE_MS_PER_ATTEMPT = 1000
const PAUSE_MS_MAX = 60_000
const REPAIRING = 'this member is repairing its database'

/**
 * @param cause the corruption that stopped the member's previous run in this process, if any
 * @throws as `Member.open`, `openAuto` and `repairDatabase`
 */
export function openMember(
  config: ServerConfig,
  ports: Omit<AutoPorts, 'serveWaiting'>,
  listeners: Listeners,
  cause: unknown,
): Promise<Member> {
  // If the WAL is lost too, the corrupt database has been set aside with it.
  const open = (): Promise<Member> =>
    openRepaired(config, ports, listeners, cause).finally(() => (cause = undefined))
  if (config.initialClusterState !== 'auto') return open()
  const serveWaiting: AutoPorts['serveWaiting'] = (member) => {
    const stops = [
      turnClientsAway(listeners, ports, NOT_JOINED),
      servePeersWith(listeners, ports, NOT_JOINED, member.handlePeerRequest.bind(member)),
    ]
    return () => stops.forEach((stop) => stop())
  }
  return openAuto(config, { ...ports, serveWaiting }, open)
}

async function openRepaired(
  config: ServerConfig,
  ports: MemberPorts,
  listeners: Listeners,
  cause: unknown,
): Promise<Member> {
  const turnPeersAway = (): (() => void) => servePeersWith(listeners, ports, NOT_JOINED, () => false)
  for (let attempts = 0; ;) {
    if (cause !== undefined) await repair(config, ports, listeners, cause, attempts++)
    try {
      return await Member.open(config, { ...ports, turnPeersAway })
    } catch (error) {
      if (!isRepairable(error, config, ports.disk)) throw error
      cause = error
    }
  }
}

async function repair(
  config: ServerConfig,
  ports: MemberPorts,
  listeners: Listeners,
  cause: unknown,
  attempts: number,
): Promise<void> {
  const servePeers: FetchPorts['servePeers'] = (handle) => servePeersWith(listeners, ports, REPAIRING, handle)
  const stop = turnClientsAway(listeners, ports, REPAIRING)
  try {
    if (attempts > 0)
      await ports.clock.sleep(Math.min(attempts * PAUSE_MS_PER_ATTEMPT, PAUSE_MS_MAX), ports.lockSignal)
    ports.lockSignal?.throwIfAborted()
    await repairDatabase(config, { ...ports, servePeers }, cause, attempts === 0)
  } finally {
    stop()
  }
}
