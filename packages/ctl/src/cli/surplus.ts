import { surplusArguments } from '@etcd-ts/api'
import { badArguments } from '../process/exit.ts'
import { type Command, pathOf } from './command.ts'

/** @throws ExitError if the last command of `path` would drop an argument. It is not shown: it may be part of a secret */
export function rejectSurplus(path: readonly Command[], args: readonly string[]): void {
  const { argumentsMax = 0 } = path.at(-1)!
  if (argumentsMax === 'checked') return
  const text = surplusArguments(pathOf(path.slice(1)), args, argumentsMax)
  if (text !== undefined) throw badArguments(text)
}
