import { setTimeout as sleep } from 'node:timers/promises'
import { ApiError, hexId, milliseconds } from '@etcd-ts/api'
import { exitSignals } from '@etcd-ts/platform/hangup'
import type { Command, Invocation } from '../../cli/command.ts'
import { callErrorText } from '../../connection/call-error.ts'
import { openSession } from '../../connection/session.ts'
import { checkFormat } from '../../output/display.ts'
import { ExitCode, ExitError, badArguments } from '../../process/exit.ts'
import { firstAborted, interruption } from '../../process/interruption.ts'
import { frame } from './frame.ts'
import { Screen, outputSize } from './screen.ts'
import { type Snapshot, Survey } from './survey.ts'

export const top: Command = {
  name: 'top',
  use: 'top [options]',
  short: 'Shows the live load of all members, and the clients and keys that cause it',
  notes: [
    'Shows request rates, latency, the busiest clients, the hottest prefixes and keys, watchers and slow requests. Rates cover',
    'the last 10 seconds. Press q to quit. If the output is not a terminal, or with -w json, each refresh is appended.',
    'Requires the root role when authentication is enabled.',
  ].join('\n'),
  flags: [
    { name: 'once', type: 'bool', usage: 'print the figures once and exit' },
    { name: 'interval', type: 'duration', default: '2s', usage: 'time between refreshes' },
  ],
  run,
}

/** Unless `--command-timeout` is given. A member that is down delays each refresh by this much. */
const TIMEOUT_MS = 2000
const INTERVAL_MS = { min: 100, max: 3_600_000 }

async function run(invocation: Invocation): Promise<void> {
  const { flags, io } = invocation
  const intervalMs = milliseconds(flags.integer('interval'))
  if (intervalMs < INTERVAL_MS.min || intervalMs > INTERVAL_MS.max)
    throw badArguments('--interval must be between 100ms and 1h')
  const session = await openSession(invocation)
  let snapshot: Snapshot
  const view = checkFormat(session.format, {
    simple: () => textOf(snapshot),
    table: () => textOf(snapshot),
    json: () => jsonOf(snapshot),
  })
  const client = await session.connect(session.endpoints, { warns: false })
  const survey = new Survey(client, flags.changed('command-timeout') ? session.timeoutMs : TIMEOUT_MS)
  snapshot = await survey.take()
  checkResponded(snapshot)
  if (flags.bool('once')) return io.out(view())

  const isText = session.format !== 'json'
  const screen = isText && Screen.isAvailable(io) ? new Screen(io) : undefined
  const stops = [interruption([...exitSignals(), 'SIGQUIT']), ...(screen ? [screen.quit] : [])]
  const refresh = async (): Promise<void> => {
    for (let waitMs = intervalMs; !stops.some(({ aborted }) => aborted);) {
      if (screen !== undefined) screen.show((size) => frame(snapshot, size, 'Press q to quit.'))
      else io.out(isText ? `${textOf(snapshot)}\n` : view())
      await io.flush()
      await sleep(waitMs)
      const startMs = performance.now()
      snapshot = await survey.take()
      waitMs = Math.max(0, intervalMs - (performance.now() - startMs))
    }
  }
  try {
    await Promise.race([refresh(), firstAborted(stops)])
  } finally {
    screen?.close()
  }
}

/** @throws ExitError if every member failed, as there is nothing to watch */
function checkResponded({ members, missing }: Snapshot): void {
  const errors = missing.flatMap(({ error }) => error ?? [])
  if (members.length > 0) return
  const denial = errors.find(
    (error) => error instanceof ApiError && ['permissionDenied', 'userEmpty'].includes(error.reason),
  )
  if (denial !== undefined)
    throw new ExitError(ExitCode.Error, `${callErrorText(denial)} (top requires --user with the root role)`)
  if (errors.length === missing.length)
    throw new ExitError(ExitCode.Error, callErrorText(errors[0]), { cause: new AggregateError(errors) })
}

function textOf(snapshot: Snapshot): string {
  return frame(snapshot, { ...outputSize(), height: Infinity })
    .map(({ text }) => `${text}\n`)
    .join('')
}

/** One line. IDs are in hexadecimal, because many JSON parsers would round them. */
function jsonOf({ members, missing, clients, prefixes, keys, watchers, slowRequests }: Snapshot): string {
  const unavailable = missing.map(({ memberId, name, problem }) => ({ memberId, name, problem }))
  const json = JSON.stringify(
    { members, unavailable, clients, prefixes, keys, watchers, slowRequests },
    (_, value: unknown) => {
      if (typeof value === 'bigint') return hexId(value)
      return typeof value === 'number' ? Number(value.toFixed(3)) : (value ?? null)
    },
  )
  return `${json}\n`
}
