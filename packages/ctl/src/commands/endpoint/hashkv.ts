import { etcdserverpb } from '@etcd-ts/api'
import type { Command, Invocation } from '../../cli/command.ts'
import { callErrorText } from '../../connection/call-error.ts'
import { ExitCode, ExitError } from '../../process/exit.ts'
import { display } from '../../output/display.ts'
import { fieldLine, headerFields } from '../../output/fields.ts'
import { messageJson, textJson } from '../../output/json.ts'
import type { Style } from '../../output/style.ts'
import { openSession } from '../../connection/session.ts'
import { MissedMembers, memberEndpoints, warnOfOtherMember } from './member-endpoints.ts'

export const hashkv: Command = {
  name: 'hashkv',
  use: 'hashkv',
  short: 'Shows a hash of the keys and their history for each endpoint',
  notes:
    'Prints the address, the hash, and the revision that was hashed. Members before etcd 3.6 may report 0 for it.',
  flags: [{ name: 'rev', type: 'int64', usage: 'highest revision to include (default: all revisions)' }],
  run,
}

interface Hash {
  readonly endpoint: string
  readonly response: etcdserverpb.HashKVResponse
}

async function run(invocation: Invocation): Promise<void> {
  const { flags, io } = invocation
  const session = await openSession(invocation)
  const endpoints = await memberEndpoints(session, flags)
  const client = await session.connect()
  const results: Hash[] = []
  const failures: unknown[] = []
  const missed = new MissedMembers()
  for (const target of endpoints) {
    const { endpoint } = target
    try {
      const response = await client.maintenance.hashKv(endpoint, flags.integer('rev'), session)
      warnOfOtherMember(io, target, response.header)
      missed.note(target, response.header)
      results.push({ endpoint, response })
    } catch (error) {
      failures.push(error)
      io.err(`Failed to get the hash of endpoint ${endpoint} (${callErrorText(error)})\n`)
    }
  }
  display(io, session.format, {
    simple: () => results.map((result) => `${row(result).join(', ')}\n`).join(''),
    table: () => session.style.table(['endpoint', 'hash', 'hash revision'], results.map(row)),
    json: () =>
      results.length === 0 ? `${session.style.noEndpointsJson}\n` : `[${results.map(hashJson).join(',')}]\n`,
    fields: () => results.map((result) => hashFields(result, session.style)).join(''),
  })
  if (failures.length > 0)
    throw new ExitError(ExitCode.Error, callErrorText(failures.at(-1)), {
      cause: new AggregateError(failures),
    })
  missed.check()
}

function row({ endpoint, response }: Hash): string[] {
  return [endpoint, String(response.hash), String(response.hashRevision)]
}

function hashJson({ endpoint, response }: Hash): string {
  return `{"Endpoint":${textJson(endpoint)},"HashKV":${messageJson(etcdserverpb.HashKVResponse, response)}}`
}

function hashFields({ endpoint, response }: Hash, style: Style): string {
  return [
    headerFields(response.header, style),
    fieldLine('Endpoint', endpoint),
    fieldLine('Hash', response.hash),
    fieldLine('HashRevision', response.hashRevision),
    '\n',
  ].join('')
}
