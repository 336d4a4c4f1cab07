import { bytesOf } from '@etcd-ts/api'
import { prefixEnd } from '@etcd-ts/client'
import type { Child } from '@etcd-ts/client/key-tools'
import type { Command, Invocation } from '../../cli/command.ts'
import { openSession } from '../../connection/session.ts'
import { checkFormat } from '../../output/display.ts'
import { badArguments } from '../../process/exit.ts'
import { isSerializable } from '../consistency.ts'
import { shownKey } from './common.ts'
import { KeyLevels } from './key-levels.ts'
import { CONSISTENCY_FLAG, readTargetOf } from './read-target.ts'

/** Fixed, so that lines can be printed as they arrive. */
const WIDTHS = [8, 8, 10, 16]
/** Bounds the values in memory for `--long`. */
const READS_IN_FLIGHT = 32

export const ls: Command = {
  name: 'ls',
  use: 'ls [options] [prefix]',
  argumentsMax: 1,
  short: 'Lists one level of keys and sub-prefixes',
  notes:
    'A level ends with a slash: `ls /app/` lists what is directly under /app/, and `ls /app` what starts with /app.\n' +
    'The keys under a sub-prefix are skipped, not read.',
  flags: [
    {
      name: 'long',
      short: 'l',
      type: 'bool',
      usage: "show each sub-prefix's key count, and each key's value size, mod revision and lease",
    },
    { name: 'tree', type: 'bool', usage: 'also list the levels below, indented' },
    { name: 'depth', type: 'uint', usage: 'with --tree: number of levels; 0: all' },
    CONSISTENCY_FLAG,
  ],
  run,
}

async function run(invocation: Invocation): Promise<void> {
  const { args, flags, io } = invocation
  if (flags.changed('depth') && !flags.bool('tree')) throw badArguments('--depth needs --tree')
  const depth = flags.bool('tree') ? Number(flags.integer('depth')) || Infinity : 1
  const isLong = flags.bool('long')
  const serializable = isSerializable(flags)
  const session = await openSession(invocation)
  checkFormat(session.format, { simple: () => '' })
  const levels = new KeyLevels(await readTargetOf(session, io, serializable), serializable)
  let heading = isLong ? `${columns('KEYS', 'BYTES', 'REVISION', 'LEASE')}NAME\n` : ''
  const list = async (prefix: string, level: number): Promise<void> => {
    for await (const children of levels.under(prefix)) {
      const details: string[] = []
      while (isLong && details.length < children.length) {
        const some = children.slice(details.length, details.length + READS_IN_FLIGHT)
        details.push(...(await Promise.all(some.map((child) => detailsOf(levels, child)))))
      }
      for (const [i, { path, isFolder }] of children.entries()) {
        const name = shownKey(bytesOf(level === 0 ? path : path.slice(prefix.length)), session)
        io.out(`${heading}${details[i] ?? ''}${'  '.repeat(level)}${name}\n`)
        heading = ''
        if (isFolder && level + 1 < depth) await list(path, level + 1)
      }
      await io.flush()
    }
  }
  await list(args[0] ?? '', 0)
}

async function detailsOf(levels: KeyLevels, { path, isFolder }: Child): Promise<string> {
  const key = bytesOf(path)
  const { kvs, count } = await levels.range(
    isFolder ? { key, rangeEnd: prefixEnd(key), countOnly: true } : { key },
  )
  if (isFolder) return columns(count, '-', '-', '-')
  const { value, modRevision, lease } = kvs[0]!
  return columns('-', value.length, modRevision, lease === 0n ? '-' : lease.toString(16))
}

function columns(...cells: readonly (string | number)[]): string {
  return cells.map((cell, i) => `${String(cell).padStart(WIDTHS[i]!)}  `).join('')
}
