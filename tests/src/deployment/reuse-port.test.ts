import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ServerProcess } from '@etcd-ts/testkit'

void test('with --socket-reuse-port two processes share their ports, or the log says why not', async (t) => {
  const flags = ['--socket-reuse-port']
  const first = await ServerProcess.start(t, { flags })
  const ports = { client: first.clientPort, peer: first.peerPort }
  await assert.rejects(ServerProcess.start(t, { ports }), /address already in use/)
  const second = ServerProcess.start(t, { flags, ports })
  if (first.log.find(/no effect.*Node 22/)) await assert.rejects(second, /address already in use/)
  else assert.ok((await second).running)
})
