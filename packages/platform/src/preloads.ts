/**
 * Keeps the preloads of NODE_OPTIONS, which monitoring agents and package managers set, out of our threads.
 * Node would run them again in each, where they cost time and memory, and can exceed a thread's heap limit.
 */
import { createRequire } from 'node:module'
import type { WorkerOptions } from 'node:worker_threads'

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
