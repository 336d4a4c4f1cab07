// Measures one step of a run, and reports it to the parent process.
import { promisify } from 'node:util'
import { started } from '../started.mjs'
import { startProbe } from './probe.mjs'
import { isRunning, watchUsage } from './usage.mjs'

/** Covers a step and the preparation of the next. */
const TIMEOUT_MS = 600_000
const FAILURE_CHARACTERS_MAX = 100

const send = promisify((message, done) => process.send(message, done))
let timeout
let current = 'preparation'
let hasFailed = false

/** Reports the current step as failed, and ends the run, because the later steps depend on it. */
export function fail(error) {
  if (hasFailed) return
  hasFailed = true
  process.stderr.write(`${error.stack}\n`)
  const failure = error.message.split('\n')[0].slice(0, FAILURE_CHARACTERS_MAX)
  process.send({ name: current, failure }, () => process.exit(1))
}

/**
 * A member counts a leader change when it has missed its leader for an election timeout, even if the same one carries
 * on. That shows with two members, which cannot elect another.
 */
const leaderChangesOf = (members) =>
  Promise.all(members.map((member) => member.metric('etcd_server_leader_changes_seen_total')))

/**
 * @param cluster its leader gets small requests meanwhile, and its running members are watched for elections;
 *   undefined if nothing serves during the step
 * @returns what `work` returns
 */
export async function step(name, cluster, work) {
  current = name
  clearTimeout(timeout)
  timeout = setTimeout(() => fail(new Error(`no result after ${TIMEOUT_MS / 1000} s`)), TIMEOUT_MS)
  const members = cluster?.members.filter(isRunning) ?? []
  const changesBefore = await leaderChangesOf(members)
  const stopProbe = cluster && (await startProbe(cluster.port))
  const stopUsage = watchUsage(started)
  const began = performance.now()
  const result = await work()
  const seconds = (performance.now() - began) / 1000
  const usage = stopUsage()
  const { p99Ms, slowestMs, failedRequests } = (await stopProbe?.()) ?? {}
  const changes = await leaderChangesOf(members)
  const elections = cluster && Math.max(...changes.map((count, i) => count - changesBefore[i]))
  await send({ name, seconds, ...usage, p99Ms, slowestMs, failedRequests, elections })
  current = `preparation after "${name}"`
  return result
}
