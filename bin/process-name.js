const { closeSync, openSync, readFileSync, writeSync } = require('node:fs')
const paths = require('node:path')

/**
 * Sets the name by which pgrep, pkill, killall and start-stop-daemon find this process. Linux only.
 *
 * @param hidesNode makes the command line start with the program's path instead of Node's, as pidof requires. This
 *   joins the arguments in /proc/self/cmdline with spaces, so programs that read their exact bytes there must not use
 *   it.
 */
exports.nameProcess = function nameProcess(name, { hidesNode = false } = {}) {
  if (process.platform !== 'linux') return
  try {
    // Opened first: setting the title also sets the name to the title's first 15 bytes, which must then be
    // overwritten.
    const comm = openSync('/proc/self/comm', 'w')
    // A standalone executable has its own command line and name, which only Node's name for the main thread has replaced.
    const isStandalone = Symbol.for('etcd-ts.standalone') in process
    if (hidesNode && !isStandalone) process.title = typedCommand()
    writeSync(comm, isStandalone ? paths.basename(process.argv0) : name)
    closeSync(comm)
  } catch {
    // Without a writable /proc the process keeps Node's name.
  }
}

/** The title must fit in the memory of the original command line, and the absolute path in `process.argv` may not. */
function typedCommand() {
  const words = readFileSync('/proc/self/cmdline', 'utf8').split('\0').slice(0, -1)
  return words.slice(1 - process.argv.length).join(' ')
}
