import { syncBuiltinESMExports } from 'node:module'
import threads, { type WorkerOptions } from 'node:worker_threads'

/** Imports a module into every worker that this thread starts from now on. Our workers ignore NODE_OPTIONS. */
export function preloadInWorkers(moduleUrl: string): void {
  threads.Worker = class extends threads.Worker {
    constructor(program: string | URL, options: WorkerOptions = {}) {
      super(program, { ...options, execArgv: [...(options.execArgv ?? []), '--import', moduleUrl] })
    }
  }
  syncBuiltinESMExports()
}
