import { isDeepStrictEqual } from 'node:util'
import { Queue, type QueueCounts, type Task } from '@etcd-ts/client'
import { HistoryError } from '@etcd-ts/testkit'
import { Claims } from './claims.ts'
import { Ledger } from './ledger.ts'
import { isValid, numbers } from './numbers.ts'
import { type RecipeSimulation, TTL } from './recipe-simulation.ts'
import type { SimClient } from './sim-client.ts'

const ATTEMPTS_MAX = 3
const DELAY_SECONDS = 2
const CONCURRENCY = 2

/**
 * A task has one worker at a time, and leaves the queue only because a worker has done it, or as a dead letter after
 * its last attempt. Attempts are counted, retries are delayed, a dead letter stays until it is requeued, and a malformed
 * task holds up no other. A task that is added with a delay is not taken early, the counts are those of one revision,
 * and `work` survives every fault, keeps to its concurrency, and returns only after its handlers.
 */
export async function queue(sim: RecipeSimulation): Promise<void> {
  const { history } = sim
  const options = { maxAttempts: ATTEMPTS_MAX, retryDelaySeconds: DELAY_SECONDS, ...sim.skipping }
  const queueOf = ({ etcd }: SimClient): Queue<number, number> =>
    new Queue(etcd.at('/jobs/', numbers), options)
  const ledger = new Ledger()
  /** By value, the earliest time for the first attempt. */
  const startsMs = new Map<number, number>()
  let isDraining = false
  sim.start(1, async (client) => {
    await client.idleUntil(() => !isDraining && history.list('/jobs/tasks/').length < 4)
    const queue = queueOf(client)
    await ledger.attempt(async (value) => {
      const delaySeconds = value % 3 === 2 ? DELAY_SECONDS : 0
      startsMs.set(value, sim.nowMs + 1000 * delaySeconds)
      const id = await queue.add(value, { delaySeconds })
      if (history.puts(`/jobs/tasks/${id}`)[0]?.value !== String(value))
        throw new HistoryError(`task ${value} does not have the ID ${id}`)
    })
    checkCounts(sim, history.revision, await queue.count())
    await client.idle(800)
    const [letter] = client.random.chance(0.2) ? await queue.deadLetters() : []
    if (letter !== undefined) await queue.requeue(letter.id)
  })

  const claims = new Claims(sim, 1)
  const done = new Set<number>()
  sim.onRevision((revision) => checkDepartures(sim, revision, done))
  /** By task ID, the earliest time for its next attempt. */
  const dueMs = new Map<string, number>()
  const delivered: Task<number>[] = []
  /** Returns whether the attempt has succeeded. */
  const attempt = async (client: SimClient, task: Task<number>): Promise<boolean> => {
    delivered.push(task)
    checkAttempt(sim, task, dueMs.get(task.id))
    if (history.appliedMs(task.revision) < startsMs.get(task.value)!)
      throw new HistoryError(`task ${task.value} was taken ahead of its start`)
    await claims.hold(client, task, task.id)
    // Of four tasks, one always fails, and one fails at first.
    if (task.value % 4 === 0 || (task.value % 4 === 1 && task.attempt === 1)) return false
    done.add(task.value)
    return true
  }
  sim.start(1, (client) => workForAWhile(sim, client, queueOf(client), (task) => attempt(client, task)))
  sim.start(2, async (client) => {
    const task = await queueOf(client).take({ ttl: TTL })
    try {
      if (await attempt(client, task)) await task.done()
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

  for (const { id, value, revision } of delivered)
    if (isTakenBack(history, id, revision))
      throw new HistoryError(`an attempt of task ${value} was not counted`)

  // An `add` that is retried after its task was done adds it again, under the same key.
  const added = new Map(
    history
      .puts('/jobs/tasks/')
      .filter(isValid)
      .map(({ key, value }) => [key, Number(value)]),
  )
  ledger.check([...added.values()])
}

async function workForAWhile(
  sim: RecipeSimulation,
  client: SimClient,
  queue: Queue<number, number>,
  attempt: (task: Task<number>) => Promise<boolean>,
): Promise<void> {
  const fail = (error: unknown): void => sim.cluster.fail(error)
  let running = 0
  const handler = async (task: Task<number>): Promise<void> => {
    if (++running > CONCURRENCY) fail(new HistoryError(`${client.name} runs ${running} handlers`))
    let hasSucceeded = false
    // `work` would take a failed check for a failed attempt.
    await sim.tolerate(client, async () => void (hasSucceeded = await attempt(task))).catch(fail)
    running--
    if (!hasSucceeded) throw new Error('failed')
  }
  const stop = new AbortController()
  void client.idle(10_000).then(() => stop.abort())
  await queue.work(handler, { concurrency: CONCURRENCY, ttl: TTL, signal: stop.signal }).catch(fail)
  if (running > 0 || (client.isOpen && !stop.signal.aborted))
    throw new HistoryError(`the loop of ${client.name} has returned early`)
}

/** The counts must be those of a revision since `from`. */
function checkCounts({ history }: RecipeSimulation, from: number, counts: QueueCounts): void {
  for (let revision = from; revision <= history.revision; revision++) {
    const stored = { ready: 0, delayed: 0, held: 0, dead: history.list('/jobs/dead/', revision).length }
    for (const { key } of history.list('/jobs/tasks/', revision)) {
      const has = (kind: string): boolean => history.get(key.replace('tasks', kind), revision) !== undefined
      stored[has('taken') ? 'held' : has('delayed') ? 'delayed' : 'ready']++
    }
    if (isDeepStrictEqual(stored, counts)) return
  }
  throw new HistoryError(`the queue never had the counts ${JSON.stringify(counts)}`)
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

/** How often a task was claimed after revision `from`, up to `to`, without the claims that were taken back. */
function attemptsOf({ history }: RecipeSimulation, id: string, from: number, to: number): number {
  return history
    .puts(`/jobs/taken/${id}`)
    .filter(({ created }) => created > from && created <= to && !isTakenBack(history, id, created)).length
}

/** Whether the counter went down during a claim, as it does when `take` is cancelled before it has delivered the task. */
function isTakenBack(history: RecipeSimulation['history'], id: string, claimed: number): boolean {
  const last = (history.deletion(`/jobs/taken/${id}`, claimed) ?? history.revision + 1) - 1
  const countAt = (revision: number): number =>
    Number(history.get(`/jobs/attempts/${id}`, revision)?.value ?? 0)
  const createdAt = (revision: number): number | undefined =>
    history.get(`/jobs/tasks/${id}`, revision)?.created
  return createdAt(last) === createdAt(claimed) && countAt(last) < countAt(claimed)
}
