const { closeSync, openSync, readFileSync, writeSync } = require('node:fs')

/**
 * Sets the name by which pgrep, pkill, killall and start-stop-daemon find this process. Linux only.
 *
 * @param hidesNode whether the command line begins with the program's path instead of Node's, which pidof needs. The arguments
 *   in /proc/self/cmdline are then joined by spaces, so this is not for programs that read their exact bytes there.
 */
exports.nameProcess = function nameProcess(name, { hidesNode = false } = {}) {
  if (process.platform !== 'linux') return
  try {
    // Opened first: a title also sets the name, to its first 15 bytes, which must not stay.
    const comm = openSync('/proc/self/comm', 'w')
    if (hidesNode) process.title = typedCommand()
    writeSync(comm, name)
    closeSync(comm)
  } catch {
    // Without a writable /proc the process keeps Node's name.
  }
}

/** A title must fit in the place of the original command line, which the absolute path in `process.argv` may not. */
function typedCommand() {
  const words = readFileSync('/proc/self/cmdline', 'utf8').split('\0').slice(0, -1)
  return words.slice(1 - process.argv.length).join(' ')
}
