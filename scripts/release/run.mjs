import { spawnSync } from 'node:child_process'

/**
 * Runs a program to its end.
 *
 * @returns `{ stdout, stderr }`
 * @throws Error with the program's output, if it fails
 */
export function run(command, args, cwd, env = process.env) {
  const { status, error, stdout, stderr } = spawnSync(command, args, { cwd, env, encoding: 'utf8' })
  if (status === 0) return { stdout, stderr }
  throw new Error(`${[command, ...args].join(' ')} failed:\n${error?.message ?? stdout + stderr}`)
}
