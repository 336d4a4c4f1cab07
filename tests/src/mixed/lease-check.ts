import assert from 'node:assert/strict'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  type ClusterProcess,
  type GrpcClient,
  eventually,
  fromBytes,
  toBytes,
} from '@etcd-ts/testkit'
import { forwardProposal } from './peer-requests.ts'

const { KVService, LeaseService } = etcdserverpb

const WAIT_MS = 120_000
const GRANTED_TTL = 72_000n
const CHECKPOINTED_TTL = 36_000n
/** Not in order, which is how every member must delete them. */
const KEYS = ['b', 'a', 'c']

/** Leases in a cluster whose members change: one that lasts throughout, and others that are renewed, revoked or expire. */
export class LeaseCheck {
  readonly #cluster: ClusterProcess
  readonly #lasting: bigint

  private constructor(cluster: ClusterProcess, lasting: bigint) {
    this.#cluster = cluster
    this.#lasting = lasting
  }

  static async start(cluster: ClusterProcess): Promise<LeaseCheck> {
    const check = new LeaseCheck(cluster, await grant((await cluster.leader()).grpc, GRANTED_TTL))
    await check.checkpoint()
    return check
  }

  /**
   * Records that half of the lasting lease's TTL is left. A leader proposes its first checkpoint after five minutes,
   * and no flag shortens that, so the test proposes the entry itself.
   */
  async checkpoint(): Promise<void> {
    const checkpoints = [{ ID: this.#lasting, remainingTTL: CHECKPOINTED_TTL }]
    await this.#propose({ header: { ID: 1n }, leaseCheckpoint: { checkpoints } })
  }

  /** Asserts that a new leader counts from the checkpoint, plus the election timeout that it adds. */
  async checkCheckpoint({ grpc }: ClusterMember): Promise<void> {
    const { TTL } = await eventually('a TTL', WAIT_MS, async () => {
      // A leader takes over the leases when it applies the first entry of its term.
      await grpc.call(KVService.Put, { key: toBytes('leading') })
      return grpc.call(LeaseService.LeaseTimeToLive, { ID: this.#lasting })
    })
    assert.ok(TTL > 0n && TTL <= CHECKPOINTED_TTL + 1n, `${TTL} seconds are left`)
  }

  /** Asserts that all members know the lasting lease, and can renew one that `through` grants and revokes. */
  async check(through: ClusterMember): Promise<void> {
    const ID = await grant(through.grpc, GRANTED_TTL)
    for (const { name, grpc } of this.#cluster.members) {
      const { grantedTTL, keys } = await grpc.call(LeaseService.LeaseTimeToLive, {
        ID: this.#lasting,
        keys: true,
      })
      assert.deepEqual(
        [grantedTTL, keys.map(fromBytes).sort()],
        [GRANTED_TTL, keysOf(this.#lasting).sort()],
        name,
      )
      const { leases } = await grpc.call(LeaseService.LeaseLeases, {})
      assert.ok(
        leases.some((lease) => lease.ID === this.#lasting),
        name,
      )
      assert.equal(await eventually('a renewal', WAIT_MS, () => renew(grpc, ID)), GRANTED_TTL, name)
    }
    await through.grpc.call(LeaseService.LeaseRevoke, { ID })
    // An expiry that a change of users has overtaken. Releases differ on it, but the members of a cluster must not.
    const expiring = await grant(through.grpc, 2n, 'expiring')
    await this.#propose({
      header: { ID: 1n, username: 'root', authRevision: 1 },
      leaseRevoke: { ID: expiring },
    })
    await grant(through.grpc, 2n, 'expiring')
  }

  /** Waits for the short leases to expire, and revokes the lasting one. */
  async finish(): Promise<void> {
    await eventually(
      'the short leases to expire',
      WAIT_MS,
      async () => (await this.#count('expiring')) === 0 || undefined,
    )
    assert.equal(await this.#count(`leased/${this.#lasting}`), KEYS.length)
    await (await this.#cluster.leader()).grpc.call(LeaseService.LeaseRevoke, { ID: this.#lasting })
    assert.equal(await this.#count(`leased/${this.#lasting}`), 0)
  }

  async #propose(proposal: etcdserverpb.InternalRaftRequestInit): Promise<void> {
    const leader = await this.#cluster.leader()
    const follower = this.#cluster.members.find((member) => member !== leader)!
    await forwardProposal(follower, leader, proposal)
    // The write follows the proposal in the log.
    await leader.grpc.call(KVService.Put, { key: toBytes('proposed') })
  }

  async #count(directory: string): Promise<number> {
    const range = { key: toBytes(`${directory}/`), rangeEnd: toBytes(`${directory}0`) }
    return (await this.#cluster.call(KVService.Range, range)).kvs.length
  }
}

function keysOf(leaseId: bigint, directory = 'leased'): string[] {
  return KEYS.map((key) => `${directory}/${leaseId}/${key}`)
}

async function grant(grpc: GrpcClient, TTL: bigint, directory?: string): Promise<bigint> {
  const { ID } = await grpc.call(LeaseService.LeaseGrant, { TTL })
  const success = keysOf(ID, directory).map(
    (key) => ({ request: { case: 'requestPut', value: { key: toBytes(key), lease: ID } } }) as const,
  )
  await grpc.call(KVService.Txn, { success })
  return ID
}

/** @returns the TTL, or undefined if there was no response */
async function renew(grpc: GrpcClient, ID: bigint): Promise<bigint | undefined> {
  const { path, request, response } = LeaseService.LeaseKeepAlive
  const [answer] = (await grpc.stream(path, request.encode({ ID }), WAIT_MS)).messages
  return answer && response.decode(answer).TTL
}
