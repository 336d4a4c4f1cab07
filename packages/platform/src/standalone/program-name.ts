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
  const [typed, file] = [command, executable].map((path) => basename(path).toLowerCase()) as [string, string]
  return PROGRAM_NAMES.find((program) => program === typed) ?? programIn(file) ?? programIn(typed)
}

function programIn(name: string): ProgramName | undefined {
  if (name.includes('ctl')) return 'etcdctl'
  if (name.includes('utl')) return 'etcdutl'
  return name.includes('etcd') ? 'etcd' : undefined
}
