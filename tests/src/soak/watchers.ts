/** The watchers: the one that supplies the history, ones that stay, and clients that come and go. */
import type { Client } from '@etcd-ts/client'
import type { History } from './history.ts'
import { NAMESPACES, list } from './objects.ts'
import { type Run, times, under } from './run.ts'

/** Like the API server's watchers, these leave a member that is partitioned from the leader. */
const OPTIONS = { requireLeader: true }

/** Appends every revision to the history. It only ends by throwing, at the latest when the client is closed. */
export async function recordHistory(history: History, client: Client): Promise<never> {
  const watcher = client.watch({ ...under('/'), startRevision: BigInt(history.revision + 1) }, OPTIONS)
  for await (const { events } of watcher) history.append(events)
  throw new Error('the watcher of all keys has ended')
}

/** Watches every prefix for the whole run. */
export function inform(run: Run, client: Client, prefixes = NAMESPACES): Promise<void> {
  return times(prefixes.length, async (i) => {
    while (!run.stop.aborted) await listAndWatch(run, client, prefixes[i]!, Infinity)
  })
}

/** One client after another connects, authenticates, watches for some seconds, and disconnects. */
export async function visit(run: Run): Promise<void> {
  while (!run.stop.aborted) {
    const client = run.connect()
    await listAndWatch(run, client, run.random.pick(NAMESPACES), run.random.between(1, 20))
    run.disconnect(client)
  }
}

/** It leaves only after a response, so a watcher that is stuck keeps the run from finishing. */
async function listAndWatch(run: Run, client: Client, prefix: string, responsesMax: number): Promise<void> {
  let revision = await list(run, client, prefix)
  if (revision === undefined) return
  const watcher = client.watch(
    { ...under(prefix), startRevision: BigInt(revision + 1), prevKv: true },
    OPTIONS,
  )
  // Not `for await`, which cancels: the member must release the watchers of a client that just disconnects.
  for (let responses = 0; responses < responsesMax && !run.stop.aborted; responses++) {
    const { value } = await watcher.next()
    revision = run.history.watched(prefix, revision, value!.events)
  }
}
