import { textOf } from '@etcd-ts/api'

/**
 * Returns the arguments without loss. Node decodes them as UTF-8 and replaces all other bytes; if that has happened, Linux
 * still has the original command line.
 */
export async function rawArguments(args: readonly string[]): Promise<string[]> {
  if (!args.some((arg) => arg.includes('\ufffd'))) return [...args]
  const { readFile } = await import('node:fs/promises')
  let line: Buffer
  try {
    line = await readFile('/proc/self/cmdline')
  } catch {
    return [...args] // no /proc on this system, so the original bytes are lost
  }
  const raw = textOf(line).split('\0').slice(0, -1)
  return raw.slice(raw.length - args.length)
}
