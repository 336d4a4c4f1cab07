// Preloaded into a process under test, before the program. In every thread, it wraps the
// functions of node:fs, and checks the directory TESTKIT_FAULTS before every call (see fault-injector.ts).
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isMainThread } from 'node:worker_threads'
import type { Fault, FaultCall } from './fault-injector.ts'
import { preloadInWorkers } from './preload-in-workers.ts'

const folder = process.env['TESTKIT_FAULTS']
if (folder !== undefined) install(folder)

/** How often a stalled call checks whether its fault has been removed. */
const LOOK_MS = 10

/** A fault that matched a call, and the file that exists until the fault is removed. */
interface MetFault extends Fault {
  readonly file: string
}

type Callback = (error: Error) => void
type AnyFunction = (...args: unknown[]) => unknown

function install(root: string): void {
  preloadInWorkers(import.meta.url)
  const active = join(root, 'active')
  const journal = join(root, 'journal')
  const original = { ...fs }
  const paths = new Map<number, string>()
  const waitCell = new Int32Array(new SharedArrayBuffer(4))

  /** The path of a file or descriptor; empty when a descriptor came from another thread and cannot be looked up. */
  const pathOf = (target: unknown): string => {
    if (typeof target !== 'number') return String(target)
    try {
      return original.readlinkSync(`/proc/self/fd/${target}`)
    } catch {
      return paths.get(target) ?? '' // no /proc on this system
    }
  }

  // node:fs calls its own functions (appendFileSync uses openSync and writeSync), so only the outermost call is
  // checked.
  let inside = false
  const asInside = <Result>(run: () => Result): Result => {
    const outer = inside
    inside = true
    try {
      return run()
    } finally {
      inside = outer
    }
  }

  /** The fault that applies to this call, claimed if it is one of a limited number. */
  const faultOf = (call: FaultCall, target: unknown, isBlocking = false): MetFault | undefined =>
    inside ? undefined : asInside(() => claim(call, target, isBlocking))

  const claim = (call: FaultCall, target: unknown, isBlocking: boolean): MetFault | undefined => {
    for (const name of original.readdirSync(active).sort()) {
      const file = join(active, name)
      let fault: Fault
      try {
        fault = JSON.parse(original.readFileSync(file, 'utf8')) as Fault
      } catch {
        continue // just removed, or claimed by another thread
      }
      if (fault.blocksMainThread === true && !isBlocking) continue
      const path = pathOf(target)
      if (!fault.calls.includes(call) || (path !== '' && !new RegExp(fault.path ?? '').test(path))) continue
      if (name.endsWith('.once.json')) {
        try {
          original.unlinkSync(file)
        } catch {
          continue // another thread claimed it first
        }
      }
      original.appendFileSync(journal, `${call} ${path} ${fault.crash ?? fault.error ?? 'passed'}\n`)
      return { ...fault, file }
    }
    return undefined
  }

  const isStalled = ({ stalls, file }: MetFault): boolean => stalls === true && original.existsSync(file)

  const holdUpSync = (fault: MetFault): void => {
    if (fault.delayMs !== undefined) Atomics.wait(waitCell, 0, 0, fault.delayMs)
    while (isStalled(fault)) Atomics.wait(waitCell, 0, 0, LOOK_MS)
  }

  const holdUp = async (fault: MetFault): Promise<void> => {
    if (fault.delayMs !== undefined) await sleep(fault.delayMs)
    while (isStalled(fault)) await sleep(LOOK_MS)
  }

  const die = (): never => {
    process.kill(process.pid, 'SIGKILL')
    // The signal is not necessarily delivered synchronously.
    for (;;) Atomics.wait(waitCell, 0, 0, 1000)
  }

  /** Writes the first half of what `write(fd, bytes, offset, length, position)` or `writev(fd, pieces, position)` would. */
  const writeHalf = (args: readonly unknown[]): void => {
    const [fd, what] = args
    if (typeof fd !== 'number') return
    if (Array.isArray(what)) {
      const whole = Buffer.concat(what.filter((piece) => piece instanceof Uint8Array))
      original.writeSync(fd, whole, 0, whole.length >> 1, numberOrNull(args[2]))
    } else if (what instanceof Uint8Array) {
      const offset = typeof args[2] === 'number' ? args[2] : 0
      const length = typeof args[3] === 'number' ? args[3] : what.length - offset
      original.writeSync(fd, what, offset, length >> 1, numberOrNull(args[4]))
    }
  }

  const crashBefore = (fault: Fault | undefined, args: readonly unknown[]): void => {
    if (fault?.crash === 'halfway') asInside(() => writeHalf(args))
    if (fault?.crash === 'before' || fault?.crash === 'halfway') die()
  }

  const errorOf = (fault: Fault, call: FaultCall): NodeJS.ErrnoException | undefined => {
    if (fault.error === undefined) return undefined
    const error: NodeJS.ErrnoException = new Error(`${fault.error}: injected fault, ${call}`)
    error.code = fault.error
    error.syscall = call
    return error
  }

  const wrapSync = (name: string, call: FaultCall): void => {
    const run = (fs as unknown as Record<string, AnyFunction>)[name] as AnyFunction
    const wrapped = (...args: unknown[]): unknown => {
      const fault = faultOf(call, args[0], isMainThread && (call !== 'open' || mayCreate(args[1])))
      crashBefore(fault, args)
      if (fault !== undefined) holdUpSync(fault)
      const error = fault === undefined ? undefined : errorOf(fault, call)
      if (error !== undefined) throw error
      const result = asInside(() => run(...args))
      if (fault?.crash === 'after') die()
      if (name === 'openSync') paths.set(result as number, String(args[0]))
      return result
    }
    Object.assign(fs, { [name]: wrapped })
  }

  const wrapCallback = (name: string, call: FaultCall): void => {
    const run = (fs as unknown as Record<string, AnyFunction>)[name] as AnyFunction
    const wrapped = (...args: unknown[]): unknown => {
      const fault = faultOf(call, args[0])
      crashBefore(fault, args)
      const callback = fault?.crash === 'after' ? die : (args.at(-1) as Callback)
      args[args.length - 1] = callback
      if (name === 'open') {
        const opened = callback as unknown as (error: Error | null, fd: number) => void
        args[args.length - 1] = (error: Error | null, fd: number): void => {
          if (error === null) paths.set(fd, String(args[0]))
          opened(error, fd)
        }
      }
      if (fault === undefined) return run(...args)
      const error = errorOf(fault, call)
      void holdUp(fault).then(() =>
        setImmediate(() => (error === undefined ? run(...args) : callback(error))),
      )
      return undefined
    }
    // These tell `promisify` the names of the results, such as `bytesWritten`.
    for (const symbol of Object.getOwnPropertySymbols(run))
      Object.defineProperty(wrapped, symbol, Object.getOwnPropertyDescriptor(run, symbol)!)
    Object.assign(fs, { [name]: wrapped })
  }

  const wrapPromise = (
    owner: object,
    name: string,
    call: FaultCall,
    target: (self: unknown, args: unknown[]) => unknown,
  ): void => {
    const run = (owner as Record<string, AnyFunction>)[name] as AnyFunction
    const wrapped = async function (this: unknown, ...args: unknown[]): Promise<unknown> {
      const fault = faultOf(call, target(this, args))
      crashBefore(fault, [target(this, args), ...(call === 'write' ? args : [])])
      if (fault !== undefined) await holdUp(fault)
      const error = fault === undefined ? undefined : errorOf(fault, call)
      if (error !== undefined) throw error
      const result = await run.apply(this, args)
      if (fault?.crash === 'after') die()
      return result
    }
    Object.defineProperty(owner, name, { value: wrapped, configurable: true, writable: true })
  }

  const wrappedCalls: readonly (readonly [FaultCall, readonly string[]])[] = [
    ['open', ['open']],
    ['read', ['read', 'readv']],
    ['write', ['write', 'writev', 'writeFile', 'appendFile']],
    ['fdatasync', ['fdatasync']],
    ['fsync', ['fsync']],
    ['ftruncate', ['ftruncate']],
    ['rename', ['rename']],
    ['unlink', ['unlink', 'rm']],
    ['mkdir', ['mkdir']],
    ['attributes', ['utimes', 'futimes', 'chmod', 'fchmod', 'chown', 'fchown', 'lchown']],
  ]
  for (const [call, names] of wrappedCalls) {
    for (const name of names) {
      wrapSync(`${name}Sync`, call)
      wrapCallback(name, call)
    }
  }

  const byPath = (_: unknown, args: unknown[]): unknown => args[0]
  for (const [name, call] of [
    ['open', 'open'],
    ['rename', 'rename'],
    ['unlink', 'unlink'],
    ['rm', 'unlink'],
    ['mkdir', 'mkdir'],
    ['writeFile', 'write'],
  ] as const) {
    wrapPromise(fs.promises, name, call, byPath)
  }
  const byHandle = (self: unknown): unknown => (self as { fd: number }).fd
  // Only a handle leads to its class, and a module that is preloaded with `--require` cannot wait for one.
  const { open } = fs.promises
  let areHandlesWrapped = false
  fs.promises.open = async (...args) => {
    const handle = await open(...args)
    if (areHandlesWrapped) return handle
    areHandlesWrapped = true
    for (const [name, call] of [
      ['read', 'read'],
      ['write', 'write'],
      ['writev', 'write'],
      ['datasync', 'fdatasync'],
      ['sync', 'fsync'],
      ['truncate', 'ftruncate'],
    ] as const) {
      wrapPromise(Object.getPrototypeOf(handle) as object, name, call, byHandle)
    }
    return handle
  }
  syncBuiltinESMExports()
}

function numberOrNull(value: unknown): number | null {
  return typeof value === 'number' ? value : null
}

function mayCreate(flags: unknown): boolean {
  if (typeof flags === 'number') return (flags & fs.constants.O_CREAT) !== 0
  return typeof flags === 'string' && /[aw]/.test(flags)
}
