/** The parts that the member commands share: their arguments and the formats of their responses. */
import { type AnyCodec, type etcdserverpb, type Field, parseInteger } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform/error-texts'
import type { FlagSet, FlagSpec } from '../../cli/flags.ts'
import { badArguments } from '../../process/exit.ts'
import type { Io } from '../../process/io.ts'
import { display, messageViews } from '../../output/display.ts'
import { messageJson } from '../../output/json.ts'
import type { Session } from '../../connection/session.ts'

/** The only argument as a member's id. @throws ExitError */
export function memberIdOf(args: readonly string[]): bigint {
  const [text] = args
  if (text === undefined || args.length > 1) throw badArguments('member ID is not provided')
  try {
    return parseInteger(text, { base: 16, signed: false })
  } catch (error) {
    throw badArguments(`bad member ID arg (${messageOf(error)}), expecting ID in Hex`)
  }
}

/** The flag `--peer-urls` of `member`. */
export function peerUrlsFlag(member: string): FlagSpec {
  return { name: 'peer-urls', type: 'string', usage: `peer URLs of ${member}, separated by commas` }
}

/** The value of `--peer-urls`. @throws ExitError when there is none */
export function peerUrlsOf(flags: FlagSet): string[] {
  const text = flags.text('peer-urls')
  if (text === '') throw badArguments('member peer urls not provided')
  return text.split(',')
}

/** The response to a change of the membership. */
interface ChangeAnswer {
  readonly header: etcdserverpb.ResponseHeader | undefined
}

/** Prints `answer`; in the simple format as `Member ID CHANGE CLUSTER-ID`, followed by the lines of `more`. */
export function displayChange(
  { format, hex }: Session,
  io: Io,
  codec: AnyCodec,
  answer: ChangeAnswer,
  { memberId, change, more = '' }: { memberId: bigint; change: string; more?: string },
): void {
  const clusterId = answer.header?.clusterId ?? 0n
  display(io, format, {
    ...memberViews(codec, answer, hex),
    simple: () => `Member ${padded(memberId)} ${change} cluster ${padded(clusterId)}\n${more}`,
  })
}

/** The formats of a response with members that need only its message. */
export function memberViews(
  codec: AnyCodec,
  answer: object,
  hex: boolean,
): ReturnType<typeof messageViews<object>> {
  const views = messageViews(codec, answer)
  return hex ? { ...views, json: () => `${messageJson(codec, answer, hexId)}\n` } : views
}

/** Writes IDs as strings of hexadecimal digits, like all other formats. */
export function hexId(field: Field, value: unknown): string | undefined {
  const isId = field.name === 'ID' || field.name === 'cluster_id' || field.name === 'member_id'
  return isId && typeof value === 'bigint' ? `"${value.toString(16)}"` : undefined
}

/** 16 columns, filled with blanks. */
function padded(id: bigint): string {
  return id.toString(16).padStart(16)
}
