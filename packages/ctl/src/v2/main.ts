import { messageOf } from '@etcd-ts/platform/error-texts'
import type { Io } from '../process/io.ts'
import { execute } from './execute.ts'
import { ExitCode, Failure } from './failure.ts'
import { root } from './root.ts'

/** Runs one v2 command. @returns the exit code */
export async function runV2(args: readonly string[], io: Io): Promise<number> {
  try {
    await execute(root, args, io)
    return 0
  } catch (error) {
    const text = messageOf(error)
    if (text !== '') io.err(`${text}\n`)
    return error instanceof Failure ? error.code : ExitCode.BadArguments
  }
}
