// Replaces Node's reactions to signals with those of a Go program (docs/reference/differences/server.md).

/** Go ignores these. Node opens its debugger on the first, and dies of the others. */
const IGNORED = ['SIGUSR1', 'SIGUSR2', 'SIGALRM', 'SIGVTALRM', 'SIGXCPU', 'SIGIO', 'SIGPWR']
const SIGUSR1_OF_LINUX = 10
const HIDES_DEBUGGER = '--inspect-publish-uid=stderr'

const ignore = () => {}
const opensDebugger = (flag) => /^--inspect(-brk|-wait)?(=|$)/.test(flag)

/** Listeners leave other listeners working, such as that of `--report-on-signal`, and no child process inherits them. */
exports.handleSignalsLikeGo = function handleSignalsLikeGo() {
  for (const signal of IGNORED) process.on(signal, ignore)
  keepDebuggerClosed()
  keepIgnoringHangup()
  if (process.pid === 1) exitAsInit()
}

/** Node's own handlers of these signals reset the terminal before the process dies. Removing a listener restores the kernel's action. */
exports.dieWithoutReset = function dieWithoutReset() {
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, ignore).off(signal, ignore)
}

/**
 * Deals with a SIGUSR1 that has arrived before this script.
 *
 * A standalone executable has `--disable-sigusr1`, which leaves the signal blocked, although `etcdctl lock` must pass it on.
 *
 * Node 20 rejects that flag, and the shell at the top of a program does not know Node's version. Unless NODE_OPTIONS may ask for a
 * debugger, the shell passes HIDES_DEBUGGER instead, with which only a reader of standard error learns the debugger's secret URL.
 */
function keepDebuggerClosed() {
  if (Symbol.for('etcd-ts.standalone') in process) {
    try {
      require('./libc.js').callC('sigrelse', SIGUSR1_OF_LINUX)
    } catch {
      // etcdctl also runs where the addon cannot be loaded.
    }
  } else if (process.execArgv.includes(HIDES_DEBUGGER) && !process.execArgv.some(opensDebugger)) {
    // Like `close` of `node:inspector`, which is slow to load. Any earlier, and the event loop would open the debugger again.
    setImmediate(() => process._debugEnd?.())
  }
}

/**
 * `nohup` starts a program with SIGHUP ignored, but Node resets all signals before it runs a script. So the shell at the
 * top of each program tests whether a child survives SIGHUP, and sets ETCD_TS_NOHUP if it does. The packages get the
 * result from `isHangupIgnored` in `platform`.
 */
function keepIgnoringHangup() {
  if (!process.env.ETCD_TS_NOHUP) return
  delete process.env.ETCD_TS_NOHUP
  process.on('SIGHUP', ignore)
  process[Symbol.for('etcd-ts.nohup')] = true
}

/** The kernel discards a signal that PID 1 does not handle, so nothing but SIGKILL would end a command in a container. Go exits with 2. */
function exitAsInit() {
  for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM'])
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(2)
    })
}
