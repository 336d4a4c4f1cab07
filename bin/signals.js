// Replaces Node's reactions to signals with those of a Go program (docs/reference/differences/server.md).

/** Go ignores these. Node opens its debugger on the first, and dies of the others. */
const IGNORED = ['SIGUSR1', 'SIGUSR2', 'SIGALRM', 'SIGVTALRM', 'SIGXCPU', 'SIGIO', 'SIGPWR']
const SIGUSR1 = process.platform === 'linux' ? 10 : 30

const ignore = () => {}

/** Listeners leave other listeners working, such as that of `--report-on-signal`, and no child process inherits them. */
exports.handleSignalsLikeGo = function handleSignalsLikeGo() {
  for (const signal of IGNORED) process.on(signal, ignore)
  if (process.platform !== 'win32') unblockSigusr1()
  keepIgnoringHangup()
  if (process.pid === 1) exitAsInit()
}

/** Node's own handlers of these signals reset the terminal before the process dies. Removing a listener restores the kernel's action. */
exports.dieWithoutReset = function dieWithoutReset() {
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, ignore).off(signal, ignore)
}

/**
 * The shell at the top of a program passes `--disable-sigusr1`, so that Node opens no debugger before this script runs. The flag
 * leaves the signal blocked, although `etcdctl lock` must pass it on.
 *
 * Node ignores the flag's value. It is for a Node that is too old to know the flag, which prints both after "bad option" and exits.
 */
function unblockSigusr1() {
  try {
    require('./libc.js').callC('sigrelse', SIGUSR1)
  } catch {
    // etcdctl also runs where the addon cannot be loaded.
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
