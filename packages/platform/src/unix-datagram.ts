import { closeSync, write } from 'node:fs'
import { getSystemErrorName, promisify } from 'node:util'
import { callLibc, callLibcForValue } from './libc.ts'

const AF_UNIX = 1
const SOCK_DGRAM = 2
const SOCK_CLOEXEC = 0o2000000

/**
 * Sends one datagram to a Unix socket, for which Node has no API. Linux only.
 *
 * @param address a path, or `@` and a name in the abstract namespace
 * @throws Error that names the failed system call
 */
export async function sendUnixDatagram(address: string, text: string): Promise<void> {
  const failure = (call: string, errno: number): Error =>
    new Error(`${call} ${address}: ${getSystemErrorName(-errno)}`)
  const { value: socket, errnoCode } = callLibcForValue('socket', AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)
  if (socket < 0) throw failure('socket', errnoCode)
  try {
    const family = new Uint8Array(Uint16Array.of(AF_UNIX).buffer)
    const sockaddr = Buffer.concat([family, Buffer.from(address.replace(/^@/, '\0'))])
    const errno = callLibc('connect', socket, sockaddr, sockaddr.length)
    if (errno !== 0) throw failure('connect', errno)
    // On another thread, because it waits while the receiver's queue is full.
    await promisify(write)(socket, text)
  } finally {
    closeSync(socket)
  }
}
