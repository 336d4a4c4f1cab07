/** The messages that the sources can log, with their levels. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { repositoryRoot } from '@etcd-ts/testkit'
import ts from 'typescript'
import { VARIABLE, Values, nameOf } from './values.ts'

const PACKAGES = ['client', 'ctl', 'data-dir', 'server']
const LEVELS = ['debug', 'info', 'warn', 'error', 'panic', 'fatal']
/** The functions that take a level and then a message. */
const TAKE_LEVEL = ['note', 'logLine', 'event']

/** Sorted lines of `level: message`, with `{}` for each part that varies. */
export function logMessages(): string {
  const values = new Values(sourcePaths())
  const lines = values.calls.flatMap((call) => {
    const [callee, [first, second]] = [call.expression, call.arguments]
    const name = nameOf(callee)?.text ?? ''
    if (first === undefined) return []
    const [levels, message] = TAKE_LEVEL.includes(name)
      ? [values.textsOf(first), second]
      : [ts.isElementAccessExpression(callee) ? values.textsOf(callee.argumentExpression) : [name], first]
    const known = levels.filter((level) => LEVELS.includes(level))
    if (message === undefined || known.length === 0) return []
    if (ts.findAncestor(call, takesLevel) !== undefined) return []
    const texts = values.textsOf(message).filter((text) => text !== VARIABLE)
    return known.flatMap((level) => texts.map((text) => `${level}: ${text.replaceAll('\n', '\\n')}\n`))
  })
  return [...new Set(lines)].sort().join('')
}

/** Such a function only passes on the messages of its callers. */
function takesLevel(node: ts.Node): boolean {
  return ts.isFunctionLike(node) && TAKE_LEVEL.includes(node.name?.getText() ?? '')
}

/** What `after` lacks. Both are results of `logMessages`. */
export function removedMessages(before: string, after: string): string[] {
  const kept = new Set(after.split('\n'))
  return before.split('\n').flatMap((line) => (kept.has(line) ? [] : `the log message "${line}" is removed`))
}

function sourcePaths(): string[] {
  return PACKAGES.flatMap((name) => {
    const directory = join(repositoryRoot, 'packages', name, 'src')
    return readdirSync(directory, { recursive: true, encoding: 'utf8' })
      .filter((path) => path.endsWith('.ts') && !/\.test\.ts$|(^|\/)testing\//.test(path))
      .map((path) => join(directory, path))
  })
}
