import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { test } from 'node:test'
import { ClusterProcess, OutputLog, findGoProgram, freeAfter, skipWithout } from '@etcd-ts/testkit'

const program = findGoProgram('3.7', 'outage')
const skip = skipWithout(program, 'tests/etcd-3.7/bin/outage')
const WAIT = { timeoutMs: 120_000 }

void test(
  "etcd's Go client keeps its connection when its puts time out without a quorum",
  { skip },
  async (t) => {
    const cluster = await ClusterProcess.start(t, { size: 2 })
    const leader = await cluster.leader()
    const [follower] = await cluster.followers()
    const client = spawn(program!, [leader.endpoint])
    freeAfter(t, () => void client.kill())
    const log = new OutputLog()
    log.follow(client.stdout)
    log.follow(client.stderr)
    await log.waitFor(/watching/, WAIT)

    follower!.pause()
    client.stdin.write('\n')
    assert.doesNotMatch(await log.waitFor(/outcomes/, WAIT), /<nil>|goaway|transport/i)
    follower!.resume()
    client.stdin.write('\n')
    assert.equal(await log.waitFor(/^event/, WAIT), 'event after, connections 1')
  },
)
