import { etcdserverpb, parseInteger } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform/error-texts'
import { callErrorText } from '../../connection/call-error.ts'
import { ExitCode, ExitError, badArguments } from '../../process/exit.ts'
import type { Views } from '../../output/display.ts'
import { headerFields } from '../../output/fields.ts'
import { messageJson } from '../../output/json.ts'

const { ResponseHeader } = etcdserverpb

/** Parses the single lease ID argument. @throws ExitError with the message `missing` unless there is exactly one */
export function leaseIdOf(args: readonly string[], missing: string): bigint {
  const [text] = args
  if (text === undefined || args.length > 1) throw badArguments(missing)
  try {
    return parseInteger(text, { base: 16, signed: true })
  } catch (error) {
    throw badArguments(`bad lease ID arg (${messageOf(error)}), expecting ID in Hex`)
  }
}

/** Formats a lease ID like Go's `%016x`. */
export function hexLease(id: bigint): string {
  return id < 0n ? `-${(-id).toString(16).padStart(15, '0')}` : id.toString(16).padStart(16, '0')
}

/** The fields of a response other than its header, in each format. */
export interface LeaseViews {
  readonly simple: string | Uint8Array
  /** JSON members, printed at the same level as those of the header. Zero values are included. */
  readonly json: string
  readonly fields: string
}

/** The output formats of a lease response. The protobuf format has only the header. */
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

/** Awaits a request and maps any failure to the exit code for a bad connection. @throws ExitError */
export async function orBadConnection<Result>(call: Promise<Result>): Promise<Result> {
  try {
    return await call
  } catch (error) {
    throw new ExitError(ExitCode.BadConnection, callErrorText(error), { cause: error })
  }
}
