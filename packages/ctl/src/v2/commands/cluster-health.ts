import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf } from '@etcd-ts/platform/error-texts'
import { isDisconnected } from '../../connection/active-peers.ts'
import { interruption } from '../../process/interruption.ts'
import type { Client } from '../client.ts'
import type { Command } from '../command.ts'
import { ExitCode, Failure } from '../failure.ts'
import { serverError } from '../key-command.ts'
import { listMembers, parseJson, type Member } from '../members.ts'
import { openClient } from '../open-client.ts'

const PAUSE_MS = 10_000
/** As in etcd, `--total-timeout` limits only the dial for this command, and 0 sets no limit. */
const NEVER = new AbortController().signal

export const clusterHealth: Command = {
  name: 'cluster-health',
  usage: 'checks whether each member is healthy',
  argsUsage: ' ',
  flags: [{ names: ['forever', 'f'], type: 'bool', usage: 'repeat every 10 seconds until interrupted' }],
  async run(invocation) {
    const { flags, io } = invocation
    const client = await openClient(invocation, { sync: false })
    const interrupted = flags.bool('forever') ? interruption(['SIGINT']) : NEVER
    while (!interrupted.aborted) {
      const members = await listMembers(client, NEVER).catch((error: unknown): never => {
        io.out('cluster may be unhealthy: failed to list members\n')
        return serverError(error)
      })
      let healthy = 0
      for (const member of members) {
        const { isHealthy, lines, warning } = await check(client, member, interrupted)
        if (warning !== undefined) io.err(`Warning: ${warning}\n`)
        if (isHealthy) healthy++
        io.out(lines.map((line) => `${line}\n`).join(''))
      }
      const state = healthy === members.length ? 'healthy' : healthy === 0 ? 'unavailable' : 'degraded'
      io.out(`cluster is ${state}\n`)
      if (!flags.bool('forever')) {
        if (state === 'healthy') return
        throw new Failure(ExitCode.ClusterNotHealthy, '')
      }
      io.out('\nnext check after 10 second...\n\n')
      await sleep(PAUSE_MS, undefined, { signal: interrupted }).catch(() => undefined) // interrupted
    }
  },
}

interface Health {
  readonly isHealthy: boolean
  readonly lines: readonly string[]
  readonly warning?: string | undefined
}

/** A URL such as `http://0.0.0.0:2379` may lead to another member than the one that advertises it. */
async function memberIdAt(client: Client, url: string, signal: AbortSignal): Promise<string | undefined> {
  try {
    return (parseJson(await client.get(`${url}/v2/stats/self`, signal)) as { id?: string }).id
  } catch {
    return undefined // the member does not serve the v2 API
  }
}

/**
 * @returns a warning if another member than `id` responds at `url`
 * @throws Error if that member has no connection to `id` either
 */
async function checkResponder(
  client: Client,
  url: string,
  id: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const responder = await memberIdAt(client, url, signal)
  if (responder === undefined || responder === id) return undefined
  const metrics = await client.get(`${url}/metrics`, signal).then(
    ({ body }) => body.toString(),
    () => '',
  )
  const mismatch = `reached member ${responder} instead of ${id}`
  if (isDisconnected(metrics, id)) throw new Error(`${mismatch}, and the two are not connected`)
  return `${url} ${mismatch}; check --advertise-client-urls`
}

/** Queries `/health` on the member's client URLs until one responds. */
async function check(client: Client, { id, clientURLs }: Member, signal: AbortSignal): Promise<Health> {
  const urls = clientURLs ?? []
  if (urls.length === 0) {
    const line = `member ${id} is unreachable: no available published client urls`
    return { isHealthy: false, lines: [line] }
  }
  const lines: string[] = []
  for (const url of urls) {
    try {
      const { health } = parseJson(await client.get(`${url}/health`, signal)) as { health?: unknown }
      const warning = await checkResponder(client, url, id, signal)
      const isHealthy = health === 'true' || health === true
      const result = isHealthy ? 'healthy' : 'unhealthy'
      lines.push(`member ${id} is ${result}: got ${result} result from ${url}`)
      return { isHealthy, lines, warning }
    } catch (error) {
      lines.push(`failed to check the health of member ${id} on ${url}: ${messageOf(error)}`)
    }
  }
  lines.push(`member ${id} is unreachable: [${urls.join(' ')}] are all unreachable`)
  return { isHealthy: false, lines }
}
