/** The parts that the lease commands share: their arguments and the formats of their responses. */
import { etcdserverpb, parseInteger } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform/error-texts'
import { callErrorText } from '../../connection/call-error.ts'
import { ExitCode, ExitError, badArguments } from '../../process/exit.ts'
import type { Views } from '../../output/display.ts'
import { headerFields } from '../../output/fields.ts'
import { messageJson } from '../../output/json.ts'

const { ResponseHeader } = etcdserverpb

/** Reads the only argument as a lease ID. @throws ExitError, with the text `missing` unless there is exactly one */
export function leaseIdOf(args: readonly string[], missing: string): bigint {
  const [text] = args
  if (text === undefined || args.length > 1) throw badArguments(missing)
  try {
    return parseInteger(text, { base: 16, signed: true })
  } catch (error) {
    throw badArguments(`bad lease ID arg (${messageOf(error)}), expecting ID in Hex`)
  }
}

/** A lease in 16 columns. */
export function hexLease(id: bigint): string {
  return id < 0n ? `-${(-id).toString(16).padStart(15, '0')}` : id.toString(16).padStart(16, '0')
}

/** The fields of a response beside its header, in each format. */
export interface LeaseViews {
  readonly simple: string | Uint8Array
  /** JSON, which stands beside the members of the header; even zeros are shown. */
  readonly json: string
  readonly fields: string
}

/** The formats of a response about a lease. In protobuf, it is only the header. */
export function leaseViews(
  header: etcdserverpb.ResponseHeader | undefined,
  { simple, json, fields }: LeaseViews,
): Views {
  const headerJson = messageJson(ResponseHeader, header ?? {}).slice(1, -1)
  return {
    simple: () => simple,
    json: () => `{${headerJson}${headerJson === '' ? '' : ','}${json}}\n`,
    fields: () => headerFields(header) + fields,
    protobuf: () => ResponseHeader.encode(header ?? {}),
  }
}

/** Awaits a call whose failure always counts as a bad connection. @throws ExitError */
export async function answerOf<Answer>(call: Promise<Answer>): Promise<Answer> {
  try {
    return await call
  } catch (error) {
    throw new ExitError(ExitCode.BadConnection, callErrorText(error), { cause: error })
  }
}
