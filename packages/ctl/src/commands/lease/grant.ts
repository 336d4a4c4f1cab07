import { parseInteger } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform/error-texts'
import { callErrorText } from '../../connection/call-error.ts'
import type { Command, Invocation } from '../../cli/command.ts'
import { ExitCode, ExitError, badArguments } from '../../process/exit.ts'
import { display } from '../../output/display.ts'
import { fieldLine } from '../../output/fields.ts'
import { textJson } from '../../output/json.ts'
import { openSession } from '../../connection/session.ts'
import { hexLease, leaseViews } from './common.ts'

export const grant: Command = {
  name: 'grant',
  use: 'grant <ttl>',
  short: 'Grants a lease with a TTL of <ttl> seconds',
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, io } = invocation
  const [text] = args
  if (text === undefined || args.length > 1) throw badArguments('lease grant command needs TTL argument')
  const seconds = secondsOf(text)
  const session = await openSession(invocation)
  const client = await session.connect()
  const response = await client.lease.grant({ TTL: seconds }, session).catch((error: unknown) => {
    const message = `failed to grant lease (${callErrorText(error)})`
    throw new ExitError(ExitCode.Error, message, { cause: error })
  })
  const { header, ID, TTL, error } = response
  const views = leaseViews(header, {
    simple: `lease ${hexLease(ID)} granted with TTL(${TTL}s)\n`,
    json: `"ID":${ID},"TTL":${TTL},"Error":${textJson(error)}`,
    fields: fieldLine('ID', ID) + fieldLine('TTL', TTL),
  })
  display(io, session.format, views)
}

function secondsOf(text: string): bigint {
  try {
    return parseInteger(text, { base: 10, signed: true })
  } catch (error) {
    throw badArguments(`bad TTL (${messageOf(error)})`)
  }
}
