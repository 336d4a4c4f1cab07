/**
 * Keeps the preloads of NODE_OPTIONS, which monitoring agents and package managers set, out of our threads and helper
 * processes. Node would run them again in each, where they cost time and memory, and can exceed a thread's heap limit.
 */
import { createRequire } from 'node:module'
import type { WorkerOptions } from 'node:worker_threads'

/** A word of NODE_OPTIONS. Double quotes protect spaces, and within them a backslash escapes the next character. */
const WORD = /(?:"(?:\\.|[^"\\])*"|[^ "])+/g
/** An option that loads a module. The module is the next word, unless `=` follows. */
const PRELOAD = /^(?:-r|--require|--import|--loader|--experimental[-_]loader)(=|$)/

/**
 * The options of a worker that takes none of Node's options from this process. Process-wide ones still apply.
 *
 * @param loadsPackages whether the worker needs to resolve dependencies, which under Yarn's Plug'n'Play takes a preload
 */
export function workerWithoutPreloads({ loadsPackages = false } = {}): Required<
  Pick<WorkerOptions, 'env' | 'execArgv'>
> {
  const needsYarn = loadsPackages && process.versions['pnp'] !== undefined
  const { NODE_OPTIONS: _, ...env } = process.env
  return { env, execArgv: needsYarn ? ['--require', createRequire(import.meta.url).resolve('pnpapi')] : [] }
}

/** The environment of a helper process. It keeps the other options, such as those of OpenSSL. */
export function environmentWithoutPreloads(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const words = env['NODE_OPTIONS']?.match(WORD) ?? []
  const kept: string[] = []
  for (let at = 0; at < words.length; at++) {
    const preload = PRELOAD.exec(words[at]!.replaceAll('"', ''))
    if (preload === null) kept.push(words[at]!)
    else if (preload[1] === '') at++
  }
  return { ...env, NODE_OPTIONS: kept.join(' ') }
}
