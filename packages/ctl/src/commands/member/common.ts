import { type AnyCodec, type etcdserverpb, type Field, parseInteger } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform/error-texts'
import type { FlagSet, FlagSpec } from '../../cli/flags.ts'
import { badArguments } from '../../process/exit.ts'
import type { Io } from '../../process/io.ts'
import { display, messageViews } from '../../output/display.ts'
import { messageJson } from '../../output/json.ts'
import type { Session } from '../../connection/session.ts'

/** Parses the single member ID argument. @throws ExitError */
export function memberIdOf(args: readonly string[]): bigint {
  const [text] = args
  if (text === undefined || args.length > 1) throw badArguments('member ID is not provided')
  try {
    return parseInteger(text, { base: 16, signed: false })
  } catch (error) {
    throw badArguments(`bad member ID arg (${messageOf(error)}), expecting ID in Hex`)
  }
}

export function peerUrlsFlag(what: string): FlagSpec {
  return { name: 'peer-urls', type: 'string', usage: `${what}, comma-separated` }
}

/** Returns the URLs of `--peer-urls`. @throws ExitError if the flag is empty */
export function peerUrlsOf(flags: FlagSet): string[] {
  const text = flags.text('peer-urls')
  if (text === '') throw badArguments('member peer urls not provided')
  return text.split(',')
}

interface ChangeResponse {
  readonly header: etcdserverpb.ResponseHeader | undefined
}

/** Prints a membership change. The simple format is `Member ID CHANGE cluster CLUSTER-ID`, followed by `more`. */
export function displayChange(
  { format, hex }: Session,
  io: Io,
  codec: AnyCodec,
  response: ChangeResponse,
  { memberId, change, more = '' }: { memberId: bigint; change: string; more?: string },
): void {
  const clusterId = response.header?.clusterId ?? 0n
  display(io, format, {
    ...memberViews(codec, response, hex),
    simple: () => `Member ${padded(memberId)} ${change} cluster ${padded(clusterId)}\n${more}`,
  })
}

/** The JSON and protobuf formats of a response that lists members. With `hex`, JSON has hexadecimal IDs. */
export function memberViews(
  codec: AnyCodec,
  response: object,
  hex: boolean,
): ReturnType<typeof messageViews<object>> {
  const views = messageViews(codec, response)
  return hex ? { ...views, json: () => `${messageJson(codec, response, hexId)}\n` } : views
}

/** Writes an ID as a hexadecimal string, as the other formats do. */
export function hexId(field: Field, value: unknown): string | undefined {
  const isId = field.name === 'ID' || field.name === 'cluster_id' || field.name === 'member_id'
  return isId && typeof value === 'bigint' ? `"${value.toString(16)}"` : undefined
}

/** Formats an ID like Go's `%16x`. */
function padded(id: bigint): string {
  return id.toString(16).padStart(16)
}
