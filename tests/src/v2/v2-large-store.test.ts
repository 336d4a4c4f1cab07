// A v2 store whose JSON is longer than a string, and than any other message between members.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { ClusterProcess, ServerProcess, makeTempDir, ourUtlCommand, tier } from '@etcd-ts/testkit'
import { runWell } from '../ctl/run-tool.ts'
import { V2Client } from './v2-client.ts'

const KEYS = 9
const SNAPSHOT_COUNT = 50
const WAIT_MS = 120_000

/** Each takes 58 MiB in a snapshot. */
const pathOf = (i: number): string => `/v2/keys/${i}${'n'.repeat(100_000)}${'/a'.repeat(600)}`

void test('a v2 store of more than 512 MiB is snapshotted, sent and recovered', tier('long'), async (t) => {
  const flags = [`--snapshot-count=${SNAPSHOT_COUNT}`, '--snapshot-catchup-entries=1']
  const cluster = await ClusterProcess.start(t, { size: 1, flags })
  const { server } = cluster.members[0]!
  const client = new V2Client(t, server.clientUrl)
  for (let i = 0; i < KEYS; i++) await client.event('PUT', pathOf(i), `value=${i}`)
  for (let i = KEYS; i < SNAPSHOT_COUNT; i++) await client.event('PUT', '/v2/keys/small', 'value=')
  await server.log.waitFor(/saved snapshot/, { timeoutMs: WAIT_MS })

  const joiner = await cluster.announce({ learner: true })
  await joiner.start(WAIT_MS)
  await joiner.server.log.waitFor(/applied snapshot/)
  await cluster.kill()

  const dataDir = join(makeTempDir(t, 'recovered'), 'data')
  await runWell(ourUtlCommand(), 'recover', joiner.server.dataDir, `--data-dir=${dataDir}`, '--yes')
  const recovered = new V2Client(t, (await ServerProcess.start(t, { dataDir })).clientUrl)
  for (let i = 0; i < KEYS; i++) assert.equal((await recovered.event('GET', pathOf(i)))?.node.value, `${i}`)
})
