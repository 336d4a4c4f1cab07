// What fits in the quota of etcd fits in ours.
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  GrpcKvClient,
  type Scope,
  ServerProcess,
  type ServerProgram,
  findEtcd,
  freeAfter,
  ourServer,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'

const { KVService, MaintenanceService, AlarmAction } = etcdserverpb
const real = findEtcd('3.7')
const skip = skipWithout(real, 'etcd 3.7') ?? false
const QUOTA = 2 * 1024 * 1024
const VALUE_SIZES = [50, 200, 1000, 1400, 2100, 4200, 10_000, 50_000, 250_000, 1_000_000]
/** Both servers let a burst pass the quota until a commit. These flags take that timing out of the comparison. */
const WITHOUT_BURSTS = ['--backend-batch-limit=1', '--backend-batch-interval=1ms', '--unsafe-no-fsync']

interface Load {
  readonly valueBytes: number
  readonly keyBytes?: number
  readonly overwrites?: boolean
}

class Member {
  readonly server: ServerProcess
  readonly #grpc: GrpcKvClient['grpc']
  #written = 0

  private constructor(scope: Scope, server: ServerProcess) {
    this.server = server
    const client = new GrpcKvClient(server.endpoint)
    freeAfter(scope, () => client.close())
    this.#grpc = client.grpc
  }

  static async start(scope: Scope, program: ServerProgram, flags: readonly string[]): Promise<Member> {
    const options = { program, flags: [`--quota-backend-bytes=${QUOTA}`, ...flags] }
    return new Member(scope, await ServerProcess.start(scope, options))
  }

  async status(): Promise<etcdserverpb.StatusResponse> {
    await this.#grpc.connected()
    return this.#grpc.call(MaintenanceService.Status, {})
  }

  /** Writes about 2% of the quota in one txn, or one larger value. @returns the number of values */
  async write({ valueBytes, keyBytes = 12, overwrites = false }: Load): Promise<number> {
    const value = Buffer.alloc(valueBytes, 'v')
    const length = Math.min(128, Math.ceil(QUOTA / 50 / (keyBytes + valueBytes)))
    const success = Array.from({ length }, (_, i) => {
      const key = Buffer.from(String(overwrites ? i : this.#written++).padStart(keyBytes, '0'))
      return { request: { case: 'requestPut', value: { key, value } } } as const
    })
    await this.#grpc.call(KVService.Txn, { success })
    return length
  }

  /** @returns the number of values that fitted */
  async fillQuota(load: Load): Promise<number> {
    let count = 0
    await assert.rejects(async () => {
      for (;;) count += await this.write(load)
    }, /database space exceeded/)
    return count
  }

  /** Deletes all keys and compacts. The tombstones stay. */
  async empty(): Promise<void> {
    const all = { key: Buffer.of(0), rangeEnd: Buffer.of(0) }
    const { header } = await this.#grpc.call(KVService.DeleteRange, all)
    await this.#grpc.call(KVService.Compact, { revision: BigInt(header!.revision), physical: true })
    const disarm = { action: AlarmAction.DEACTIVATE, alarm: etcdserverpb.AlarmType.NOSPACE }
    await this.#grpc.call(MaintenanceService.Alarm, { ...disarm, memberID: header!.memberId })
  }

  /** etcd gets a new directory, because tombstones and free pages would count against it. */
  async reset(): Promise<void> {
    if (this.server.program !== real?.server) return this.empty()
    await this.server.kill()
    rmSync(join(this.server.dataDir, 'member'), { recursive: true })
    await this.server.start()
    await this.#grpc.connected()
  }
}

void test('at least as many values fit as in etcd', { skip, ...tier('long') }, async (t) => {
  const flags = [...WITHOUT_BURSTS, '--heartbeat-interval=10', '--election-timeout=50']
  const members = await Promise.all(
    [real!.server, ourServer()].map((program) => Member.start(t, program, flags)),
  )
  const loads: Load[] = VALUE_SIZES.flatMap((valueBytes) => [
    { valueBytes },
    { valueBytes, overwrites: true },
  ])
  for (const load of [...loads, { valueBytes: 3000, keyBytes: 3000 }]) {
    const [theirs, ours] = await Promise.all(
      members.map(async (member) => {
        const count = await member.fillQuota(load)
        await member.reset()
        return count
      }),
    )
    assert.ok(theirs! > 0 && ours! >= theirs!, `${ours} of ${theirs} fit: ${JSON.stringify(load)}`)
  }
})

void test('a member that takes over from etcd at 78% of the quota accepts writes', { skip }, async (t) => {
  const member = await Member.start(t, real!.server, WITHOUT_BURSTS)
  const load = { valueBytes: 4200 }
  while ((await member.status()).dbSize < 0.78 * QUOTA) await member.write(load)
  const before = await member.status()
  await member.server.stop()
  member.server.program = ourServer()
  await member.server.start()
  const { dbSize, dbSizeInUse } = await member.status()
  assert.ok(dbSizeInUse <= before.dbSizeInUse && dbSize <= before.dbSize, `${dbSize} of ${before.dbSize}`)
  assert.ok((await member.fillQuota(load)) * load.valueBytes > QUOTA - before.dbSize)
})

void test('one delete and one compaction empty a store whose tombstones are as large as its keys', async (t) => {
  const member = await Member.start(t, ourServer(), WITHOUT_BURSTS)
  const load = { valueBytes: 0, keyBytes: 2000 }
  await member.fillQuota(load)
  const full = await member.status()
  assert.equal(full.dbSize, full.dbSizeInUse)
  await member.empty()
  const { dbSize, dbSizeInUse } = await member.status()
  assert.ok(dbSizeInUse < 0.01 * QUOTA && dbSize <= 0.75 * QUOTA, `${dbSizeInUse} of ${dbSize} bytes`)
  await member.write(load)
})
