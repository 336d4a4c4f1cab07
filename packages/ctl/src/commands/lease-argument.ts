import { parseInteger } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform/error-texts'
import { hexLease } from '../output/lease-id.ts'
import { ExitCode, ExitError } from '../process/exit.ts'

/** Parses a hexadecimal lease ID. @param what names it in etcdctl's error @throws ExitError */
export function parseLeaseId(text: string, what: string): bigint {
  try {
    return parseInteger(text, { base: 16, signed: true })
  } catch (error) {
    const isDecimal = /^-?\d{1,19}$/.test(text) && BigInt.asIntN(64, BigInt(text)) === BigInt(text)
    const hint = isDecimal
      ? `${text} looks like a decimal ID, as -w json prints it. In hexadecimal, it is ${hexLease(BigInt(text))}.`
      : undefined
    throw new ExitError(ExitCode.BadArguments, `bad ${what} (${messageOf(error)}), expecting ID in Hex`, {
      hint,
    })
  }
}
