import type { ParserOptions } from 'prettier'
import { parsers } from 'prettier/plugins/babel'

/** Replaces the characters `[start, end)` of a source file. */
export interface Mutant {
  readonly path: string
  readonly start: number
  readonly end: number
  readonly replacement: string
}

/** The fields of Babel's syntax tree that the mutations read. */
interface Node {
  readonly type: string
  readonly start: number
  readonly end: number
  readonly test?: Node | null
  readonly operator?: string
  readonly left?: Node
  readonly right?: Node
}

const SWAPPED = [
  ['<', '<='],
  ['>', '>='],
  ['===', '!=='],
  ['+', '-'],
  ['+=', '-='],
  ['*', '/'],
  ['&&', '||'],
  ['Math.min', 'Math.max'],
] as const
const opposites = new Map<string, string>(
  SWAPPED.flatMap(([a, b]) => [
    [a, b],
    [b, a],
  ]),
)
const LOG_CALL = /^[\w.#]*\blogger\./

/** Every mutant of a module, in a fixed order. Log lines are left alone. */
export async function mutantsOf(path: string, source: string): Promise<Mutant[]> {
  const mutants: Mutant[] = []
  const textOf = ({ start, end }: Node): string => source.slice(start, end)
  const add = ({ start, end }: Node, ...replacements: string[]): void => {
    for (const replacement of replacements) mutants.push({ path, start, end, replacement })
  }
  const visit = (node: Node): void => {
    const { type, test, operator, left, right } = node
    if (type === 'ExpressionStatement') {
      if (LOG_CALL.test(textOf(node))) return
      add(node, ';')
    }
    if (test && (type === 'IfStatement' || type === 'ConditionalExpression'))
      add(test, `!(${textOf(test)})`, 'true', 'false')
    const opposite = opposites.get(operator ?? textOf(node))
    if (opposite && left && right) add(node, `((${textOf(left)}) ${opposite} (${textOf(right)}))`)
    if (opposite && type === 'MemberExpression') add(node, opposite)
    Object.values(node).flat().filter(isNode).forEach(visit)
  }
  const { program } = (await parsers['babel-ts'].parse(source, {} as ParserOptions)) as { program: Node }
  visit(program)
  return mutants
}

function isNode(value: unknown): value is Node {
  return typeof value === 'object' && value !== null && 'type' in value
}
