import { Queue, type Task } from '@etcd-ts/client'
import { HistoryError } from '@etcd-ts/testkit'
import { Claims } from './claims.ts'
import { Ledger } from './ledger.ts'
import { isValid, numbers } from './numbers.ts'
import { type RecipeSimulation, TTL } from './recipe-simulation.ts'
import type { SimClient } from './sim-client.ts'

const ATTEMPTS_MAX = 3
const DELAY_SECONDS = 2

/**
 * A task has one worker at a time, and leaves the queue only because a worker has done it, or as a dead letter after
 * its last attempt. Attempts are counted, retries are delayed, a dead letter stays until it is requeued, and a malformed
 * task holds up no other.
 */
export async function queue(sim: RecipeSimulation): Promise<void> {
  const { history } = sim
  const options = { maxAttempts: ATTEMPTS_MAX, retryDelaySeconds: DELAY_SECONDS, ...sim.skipping }
  const queueOf = ({ etcd }: SimClient): Queue<number, number> =>
    new Queue(etcd.at('/jobs/', numbers), options)
  const ledger = new Ledger()
  let isDraining = false
  sim.start(1, async (client) => {
    await client.idleUntil(() => !isDraining && history.list('/jobs/tasks/').length < 4)
    const queue = queueOf(client)
    await ledger.attempt((id) => queue.add(id))
    await client.idle(800)
    const [letter] = client.random.chance(0.2) ? await queue.deadLetters() : []
    if (letter !== undefined) await queue.requeue(letter.id)
  })

  const claims = new Claims(sim, 1)
  const done = new Set<number>()
  sim.onRevision((revision) => checkDepartures(sim, revision, done))
  /** By task ID, the earliest time for its next attempt. */
  const dueMs = new Map<string, number>()
  sim.start(3, async (client) => {
    const task = await queueOf(client).take({ ttl: TTL })
    try {
      checkAttempt(sim, task, dueMs.get(task.id))
      await claims.hold(client, task, task.id)
      // Of four tasks, one always fails, and one fails at first.
      if (task.value % 4 === 0 || (task.value % 4 === 1 && task.attempt === 1)) return
      done.add(task.value)
      await task.done()
    } finally {
      const startMs = sim.nowMs
      const taken = history.get(`/jobs/taken/${task.id}`, task.revision)!
      // An outage can end a claim before the delay is stored.
      const isDelayed = sim.isCalm && !task.signal.aborted && task.attempt < ATTEMPTS_MAX
      await task.release()
      if (isDelayed && !sim.isRemoved(taken)) dueMs.set(task.id, startMs + 1000 * DELAY_SECONDS)
    }
  })

  await sim.disturb({
    claims: '/jobs/taken/',
    deleted: '/jobs/tasks/',
    malformed: () => [`/jobs/tasks/${sim.nowMs}`],
  })
  await sim.progress('another task', () => ledger.acknowledged.length)
  isDraining = true
  await sim.until('an empty queue', () => history.list('/jobs/tasks/').length === 0)

  // An `add` that is retried after its task was done adds it again, under the same key.
  const added = new Map(
    history
      .puts('/jobs/tasks/')
      .filter(isValid)
      .map(({ key, value }) => [key, Number(value)]),
  )
  ledger.check([...added.values()])
}

function checkDepartures(sim: RecipeSimulation, revision: number, done: ReadonlySet<number>): void {
  const { history } = sim
  for (const task of history.deletedAt('/jobs/tasks/', revision)) {
    const { key, value, created } = task
    const id = key.slice('/jobs/tasks/'.length)
    if (history.get(`/jobs/dead/${id}`, revision)?.value === value) {
      if (isValid(task) && attemptsOf(sim, id, created, revision) < ATTEMPTS_MAX)
        throw new HistoryError(`task ${value} died early`)
      sim.count(isValid(task) ? 'dead letter' : 'malformed dead letter')
    } else if (!done.has(Number(value)) && !sim.isRemoved(task)) {
      throw new HistoryError(`task ${value} is neither done nor dead`)
    }
  }
  for (const { key, value } of history.deletedAt('/jobs/dead/', revision)) {
    if (history.get(key.replace('dead', 'tasks'), revision)?.value !== value)
      throw new HistoryError(`dead letter ${value} is lost`)
  }
}

function checkAttempt(
  sim: RecipeSimulation,
  { id, value, attempt, revision }: Task<number>,
  dueMs = 0,
): void {
  const { history } = sim
  const { created } = history.get(`/jobs/tasks/${id}`, revision)!
  const claims = attemptsOf(sim, id, created, revision)
  if (attempt !== claims || attempt > ATTEMPTS_MAX) {
    throw new HistoryError(`task ${value} was claimed ${claims} times, and is in attempt ${attempt}`)
  }
  const isEarly =
    history.get(`/jobs/delayed/${id}`, revision) !== undefined || history.appliedMs(revision) < dueMs
  if (isEarly && attempt > 1) throw new HistoryError(`task ${value} was retried before its delay had passed`)
}

/** How often a task was claimed after revision `from`, up to `to`. */
function attemptsOf({ history }: RecipeSimulation, id: string, from: number, to: number): number {
  return history.puts(`/jobs/taken/${id}`).filter(({ created }) => created > from && created <= to).length
}
