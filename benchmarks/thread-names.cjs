// Loaded by `node -r` into a server that threads.mjs measures: writes down which thread is which, as Node 20 has no names for them.
const { readdirSync, writeFileSync } = require('node:fs')
const threads = require('node:worker_threads')

const names = {}
const current = () => readdirSync('/proc/self/task')
const name = (title) => {
  for (const id of current()) names[id] ??= title
  writeFileSync(process.env.BENCH_THREAD_NAMES, JSON.stringify(names))
}

if (threads.isMainThread) {
  names[process.pid] = 'main'
  // Before the program starts, there are only those that V8 collects garbage and compiles with.
  name('V8')
  const { Worker } = threads
  threads.Worker = class extends Worker {
    constructor(program, options) {
      name('pool')
      super(program, options)
      name(options.name)
    }
  }
}
