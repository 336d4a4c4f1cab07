// Ends the process without Node's teardown, which waits for other threads and may never finish:
//
// - A compiler thread of V8 that needs memory waits for the main thread to collect garbage, while the main thread waits for
//   it (https://github.com/nodejs/node/issues/54918).
// - A DNS lookup can block a thread of Node's pool for many seconds.

/**
 * Makes `process.exit` end with the C library's `_exit`, after the 'exit' listeners have run. Linux only.
 *
 * A process whose event loop runs empty still waits for V8's threads, so every program must end with `process.exit`.
 *
 * @param loadFfi returns the exports of the binary of ffi-rs
 */
exports.exitWithoutWaiting = function exitWithoutWaiting(loadFfi = loadInstalledFfi) {
  if (process.platform !== 'linux') return
  const { reallyExit } = process
  process.reallyExit = (code) => {
    try {
      const call = openExecutable(loadFfi())
      // Node writes the results of --cpu-prof and the like before it signals itself. This signal has no other effect.
      process.kill(process.pid, 'SIGURG')
      // node::ResetStdio restores the terminal, and the blocking mode of pipes that other processes share.
      call('_ZN4node10ResetStdioEv')
      call('_exit', code)
    } catch {
      // etcdctl also runs where the addon is missing or cannot be loaded.
      reallyExit(code)
    }
  }
}

/** @returns a function that calls a C function of Node or its libraries with `int` arguments */
function openExecutable({ DataType, load, open }) {
  const library = 'etcd-ts-exit'
  open({ library, path: '' })
  return (funcName, ...paramsValue) => {
    const paramsType = paramsValue.map(() => DataType.I32)
    load({ library, funcName, paramsType, paramsValue, retType: DataType.Void, freeResultMemory: false })
  }
}

/** Loads the binary of ffi-rs directly, because its own loader would add several milliseconds to every command. */
function loadInstalledFfi() {
  const paths = [require.resolve('ffi-rs')]
  const binaryFor = (libc) =>
    require(require.resolve(`@yuuang/ffi-rs-linux-${process.arch}-${libc}`, { paths }))
  try {
    return binaryFor('gnu')
  } catch {
    return binaryFor('musl')
  }
}
