import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { test } from 'node:test'
import { resetConnection } from './reset-connection.ts'

for (const isEnding of [false, true]) {
  test(`a connection ${isEnding ? 'that is being ended' : 'in use'} is gone at once`, async () => {
    const server = createServer((socket) => socket.on('error', () => {}).resume()).listen(0, '127.0.0.1')
    await once(server, 'listening')
    const socket = connect((server.address() as AddressInfo).port, '127.0.0.1')
    await once(socket, 'connect')
    if (isEnding) socket.end()
    const errors: unknown[] = []
    socket.on('error', (error) => errors.push(error))
    resetConnection(socket)
    await once(socket, 'close')
    assert.deepEqual(errors, [])
    server.close()
    await once(server, 'close')
  })
}
