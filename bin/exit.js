// Ends the process without Node's teardown, which waits for other threads and may never finish:
//
// - A compiler thread of V8 that needs memory waits for the main thread to collect garbage, while the main thread waits for
//   it (https://github.com/nodejs/node/issues/54918).
// - A DNS lookup can block a thread of Node's pool for many seconds.

const { callC } = require('./libc.js')

/**
 * Makes `process.exit` end with the C library's `_exit`, after the 'exit' listeners have run. Linux only.
 *
 * A process whose event loop runs empty still waits for V8's threads, so every program must end with `process.exit`.
 *
 * @param resetsStreams whether to give the standard streams the flags and terminal settings that they had at the start, as Node does.
 *   That also undoes the changes of other processes, such as a pager.
 */
exports.exitWithoutWaiting = function exitWithoutWaiting({ resetsStreams = true } = {}) {
  if (process.platform !== 'linux') return
  const { reallyExit } = process
  process.reallyExit = (code) => {
    try {
      // Ends raw mode, if this process has used it.
      callC('uv_tty_reset_mode')
      // Node writes the results of --cpu-prof and the like before it signals itself. This signal has no other effect.
      process.kill(process.pid, 'SIGURG')
      if (resetsStreams) callC('_ZN4node10ResetStdioEv')
      callC('_exit', code)
    } catch {
      // etcdctl also runs where the addon is missing or cannot be loaded.
      reallyExit(code)
    }
  }
}
