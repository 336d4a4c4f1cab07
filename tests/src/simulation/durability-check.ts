import { dataPaths, readLog } from '@etcd-ts/data-dir'
import type { Message } from '@etcd-ts/raft'
import { type Claim, Claims, type StoredState, emptyState, supports } from '@etcd-ts/raft/simulation'
import type { SimProcess } from '@etcd-ts/testkit'
import type { RunningMember } from './running-member.ts'
import { DATA_DIR } from './sim-cluster.ts'

/** Holds every Raft message and every restart against the bytes that a power loss would leave of the member's log. */
export class DurabilityCheck {
  readonly #claims = new Claims()

  /** Call before the member sends anything. @param fail receives the violations @throws Violation */
  watch(process: SimProcess, { member }: RunningMember, fail: (error: unknown) => void): void {
    const { transport, raft } = member.parts
    let durable = durableLogOf(process)
    this.#claims.restarted(raft, durable)
    // Most claims repeat an earlier one, and reading the log for each would take most of the simulation's time.
    const isDurable = (claim: Claim): boolean =>
      supports(durable, claim) || supports((durable = durableLogOf(process)), claim)
    const check = (message: Message): void => {
      try {
        if (process.isAlive) this.#claims.sent(message, raft, isDurable)
      } catch (error) {
        fail(error)
      }
    }
    const [send, sendSnapshot] = [transport.send.bind(transport), transport.sendSnapshot.bind(transport)]
    transport.send = (messages) => {
      messages.forEach(check)
      send(messages)
    }
    transport.sendSnapshot = (message, database) => {
      check(message)
      return sendSnapshot(message, database)
    }
  }
}

function durableLogOf(process: SimProcess): StoredState {
  const disk = process.look((live) => live.durableCopy())
  const { hardState = emptyState().hardState, snapshot, entries } = readLog(disk, dataPaths(DATA_DIR, ''))
  return { hardState, snapshot, entries: [...entries] }
}
