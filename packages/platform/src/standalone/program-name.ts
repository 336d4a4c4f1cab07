import { basename } from 'node:path'

export const PROGRAM_NAMES = ['etcdctl', 'etcdutl', 'etcd'] as const
export type ProgramName = (typeof PROGRAM_NAMES)[number]

/**
 * Tells which program is meant, since all three are one file. People rename them, as `etcd3`, `etcdctl-3.7` or `etcd.real`, and
 * link to them.
 *
 * @param command the first word of the command line
 * @param executable the path of the file, without symbolic links
 */
export function programNamed(command: string, executable: string): ProgramName | undefined {
  const names = [command, executable].map((path) => basename(path).toLowerCase())
  const hasPart = (part: string): boolean => names.some((name) => name.includes(part))
  const exact = PROGRAM_NAMES.find((program) => program === names[0])
  if (exact !== undefined) return exact
  return hasPart('ctl') ? 'etcdctl' : hasPart('utl') ? 'etcdutl' : hasPart('etcd') ? 'etcd' : undefined
}
