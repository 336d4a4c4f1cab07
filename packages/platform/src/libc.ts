/** Calls the functions of the C library that Node does not expose. */
import { createRequire } from 'node:module'
import type * as Ffi from 'ffi-rs'
import { loadAddonPackage } from './addon-package.ts'
import { messageOf } from './error-texts.ts'

/** An `int`, a 64-bit integer, or a pointer. */
type Argument = number | bigint | Buffer

const LIBC = 'etcd-ts-libc'
/**
 * ffi-rs adds a function to its library's table at the first call. All threads share the tables, which have no lock. So the one
 * function that workers call has a table to itself, which does not change once their parent has called it.
 */
const SHARED_FUNCTION = 'posix_fadvise'
const SHARED_LIBC = 'etcd-ts-libc-shared'
let ffi: typeof Ffi | undefined

/** @returns 0 if the function returned 0, otherwise `errno` */
export function callLibc(name: string, ...values: Argument[]): number {
  const { value, errnoCode } = callLibcForValue(name, ...values)
  return value === 0 ? 0 : errnoCode
}

/** @returns the function's `int`, and `errno`, which means something only after a failure */
export function callLibcForValue(name: string, ...values: Argument[]): { value: number; errnoCode: number } {
  return (ffi ??= loadFfi()).load({ ...describe(ffi, name, values), errno: true as const })
}

/** Calls a slow function on another thread, and ignores its result. */
export async function callLibcInBackground(name: string, ...values: Argument[]): Promise<void> {
  await (ffi ??= loadFfi()).load({ ...describe(ffi, name, values), runInNewThread: true as const })
}

function describe(
  { DataType }: typeof Ffi,
  name: string,
  values: Argument[],
): Ffi.FFIParams<Ffi.DataType.I32> {
  const typeOf = (value: Argument): Ffi.DataType =>
    typeof value === 'number' ? DataType.I32 : typeof value === 'bigint' ? DataType.BigInt : DataType.U8Array
  return {
    library: name === SHARED_FUNCTION ? SHARED_LIBC : LIBC,
    funcName: name,
    retType: DataType.I32,
    paramsType: values.map(typeOf),
    paramsValue: values,
  }
}

/** Loaded lazily, because most runs of the command-line tools take no lock. */
function loadFfi(): typeof Ffi {
  try {
    const loaded = loadAddonPackage('ffi-rs') as typeof Ffi
    // Node unloads an addon when the last worker that uses it exits, and this one then crashes the process. An extra
    // dlopen pins it.
    const { cache } = createRequire(import.meta.url)
    const addon = Object.keys(cache).find((path) => /ffi-rs\.[\w-]+\.node$/.test(path))
    if (addon !== undefined) loaded.open({ library: addon, path: addon })
    // An empty path opens the running executable with its loaded libraries, including libc.
    for (const library of [LIBC, SHARED_LIBC]) loaded.open({ library, path: '' })
    return loaded
  } catch (cause) {
    // The error has no `code`: callers must not mistake it for a failure of the file that they lock.
    throw new Error(
      `cannot load ffi-rs, which etcd-ts needs for file locks, on ${process.platform} ${process.arch} ` +
        `(${messageOf(cause).split('\n')[0]}): reinstall etcd-ts on this machine with its optional dependencies ` +
        '(npm install --include=optional)',
      { cause },
    )
  }
}
