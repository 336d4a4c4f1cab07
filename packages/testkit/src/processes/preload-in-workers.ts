import { syncBuiltinESMExports } from 'node:module'
import { fileURLToPath } from 'node:url'
import threads, { type WorkerOptions } from 'node:worker_threads'

/** Imports a module into every worker that this thread starts from now on. Our workers ignore NODE_OPTIONS. */
export function preloadInWorkers(moduleUrl: string): void {
  threads.Worker = class extends threads.Worker {
    constructor(program: string | URL, options: WorkerOptions = {}) {
      // A standalone executable starts its workers from source text, for which Node ignores `--import`.
      const preload = options.eval ? ['--require', fileURLToPath(moduleUrl)] : ['--import', moduleUrl]
      super(program, { ...options, execArgv: [...(options.execArgv ?? []), ...preload] })
    }
  }
  syncBuiltinESMExports()
}
