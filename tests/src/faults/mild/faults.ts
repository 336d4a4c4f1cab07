/** The faults of an ordinary bad day. */
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Member } from '../cluster.ts'
import { type Heal, freeze, losePackets, pause } from '../faults.ts'
import { ROUND_TRIP_MS } from './relay.ts'

/** How long a network fault lasts, and for how long further pauses begin. */
const WINDOW_MS = 16_000
/** The time between two pauses. */
const RESPITE_MS = 3000
/** From one stop to the next, so that both servers have their elections at the same pace. */
const RESTART_INTERVAL_MS = 10_000
const STOP_TIMEOUT_MS = 30_000

interface Target {
  readonly victim: Member
  readonly others: readonly Member[]
  /** The member that now has the victim's role. */
  readonly nextVictim: () => Promise<Member>
  readonly distant: Set<Member>
  readonly log: (text: string) => void
}

interface MildFault {
  readonly name: string
  readonly needsRelay?: true
  /** Resolves when the fault is over. */
  readonly run: (target: Target) => Promise<void>
}

function pausesOf(what: string, inject: (member: Member) => Heal | Promise<Heal>): MildFault[] {
  return [false, true].flatMap((recurs) =>
    [500, 2000, 4000, 6000].map((pauseMs) => ({
      name: `${what} pause of ${pauseMs / 1000} s, ${recurs ? 'recurring' : 'once'}`,
      async run({ nextVictim, log }: Target) {
        const count = recurs ? Math.ceil(WINDOW_MS / (pauseMs + RESPITE_MS)) : 1
        for (let i = 0; i < count; i++) {
          if (i > 0) await sleep(RESPITE_MS)
          const member = await nextVictim()
          const heal = await inject(member)
          log(`${member.name} pauses`)
          await sleep(pauseMs)
          await heal()
          log(`${member.name} continues`)
        }
      },
    })),
  )
}

async function restartAll({ victim, others, log }: Target): Promise<void> {
  let due = Promise.resolve()
  for (const member of [victim, ...others]) {
    await due
    due = sleep(RESTART_INTERVAL_MS)
    log(`${member.name} stops`)
    member.process.kill('SIGTERM')
    await once(member.process, 'exit', { signal: AbortSignal.timeout(STOP_TIMEOUT_MS) })
    member.start()
    await member.ready()
    log(`${member.name} is ready`)
  }
}

export const mildFaults: readonly MildFault[] = [
  ...pausesOf('disk', ({ directories }) => freeze(directories.database)),
  ...pausesOf('process', pause),
  ...[2, 10, 25].map((percent) => ({
    name: `${percent}% packet loss`,
    async run(target: Target) {
      const heal = await losePackets(target, percent)
      await sleep(WINDOW_MS)
      await heal()
    },
  })),
  {
    name: `distant by ${ROUND_TRIP_MS} ms`,
    needsRelay: true,
    run({ victim, distant }) {
      distant.add(victim)
      return sleep(WINDOW_MS)
    },
  },
  { name: 'rolling restart', run: restartAll },
]
