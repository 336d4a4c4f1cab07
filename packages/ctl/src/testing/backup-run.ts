/**
 * Runs one random history on a member under continuous backup, with backup outages, stalls, full disks and cluster
 * restores. Then compares states restored from the backup with the model, also after corruption.
 *
 * The history consists of epochs. An epoch ends when the backup has caught up and polled, so that it has the complete
 * state.
 */
import assert from 'node:assert/strict'
import { existsSync, readFileSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { etcdserverpb } from '@etcd-ts/api'
import { Client } from '@etcd-ts/client'
import {
  ClientLink,
  GrpcClient,
  type Scope,
  SeededRandom,
  eventually,
  freeAfter,
  trace,
} from '@etcd-ts/testkit'
import { keepBackups } from '../backups/keep-backups.ts'
import { run } from '../main.ts'
import { FillingDisk, damageFile } from './backup-disk.ts'
import { BackupReader, type Restored } from './backup-reader.ts'
import { MemoryIo } from './memory-io.ts'
import { EMPTY, type State, type Write, Writes, difference, stateOf } from './store-model.ts'
import { type RunningMember, WAIT_MS, Workbench, etcdutl, etcdutlWell } from './workbench.ts'

/**
 * The epochs of each history, run in random order: what happens to the backup, and whether the cluster is restored.
 */
const EPOCHS = [
  { outage: 'none', restoreChance: 0 },
  { outage: 'stop', restoreChance: 0.3 },
  { outage: 'network', restoreChance: 0 },
  { outage: 'network', restoreChance: 1 },
  { outage: 'stall', restoreChance: 0 },
  { outage: 'full disk', restoreChance: 0 },
  { outage: 'restart without scratch space', restoreChance: 0 },
] as const
const REVISIONS_PER_EPOCH = 4
const DAMAGES = 6
/** Longer than the error that a restore to a time may have. */
const STALL_MS = 1100
const UNKNOWN_TTL = 3600n
/** How much larger than the cluster's database a new file may be. */
const SIZE_SLACK_BYTES = 64 * 1024
/** The two formats fill their pages differently. */
const DEFRAGMENTED_RATIO_MAX = 1.25
const NEW_HISTORY = /a new history starts/
const GAP = /compacted before they could be saved/

interface Epoch {
  /** Starts with the state before the epoch's first write. */
  readonly states: State[]
  /** The cluster's compaction revision in each of those states. */
  readonly compactions: number[]
  /** The number of cluster restores so far. */
  readonly history: number
  /** Whether the backup must contain the whole epoch. */
  isSaved: boolean
  /** A time at which both the cluster and the backup had the epoch's last state. */
  endMs?: number
  /** A time at which the cluster had the epoch's last state, and the backup was stalled. */
  stalledMs?: number
}

interface Status {
  readonly firstRevision: number
  readonly revision: number
  readonly time: string
}

export async function runBackupHistory(scope: Scope, seed: number): Promise<void> {
  const run = new BackupRun(scope, seed)
  await run.live()
  await run.check()
}

class BackupRun {
  readonly #random: SeededRandom
  readonly #bench: Workbench
  readonly #writes: Writes
  readonly #reader: BackupReader
  readonly #disk: FillingDisk
  readonly #beganMs = Date.now()
  readonly #metricsFile: string
  readonly #io = new MemoryIo()
  readonly #epochs: Epoch[] = []
  /** The backup directories. The last one is in use. */
  readonly #folders: string[]
  #clientUrl = ''
  #peerUrl = ''
  #restoreFlags: readonly string[] = []
  #member!: RunningMember
  #link!: ClientLink
  #keeper: { stop(): Promise<void>; failure?: Error } | undefined
  #sizeBytesMax = 0
  /** The size of an empty database, which depends on the system's page size. */
  #emptyBytes = 0

  constructor(scope: Scope, seed: number) {
    this.#random = new SeededRandom(seed)
    this.#bench = new Workbench(scope)
    this.#writes = new Writes(this.#random.fork())
    this.#reader = new BackupReader(this.#bench)
    this.#metricsFile = this.#bench.path('metrics')
    this.#folders = [this.#bench.path('backups')]
    this.#disk = new FillingDisk(scope, this.#folder.replace(/\d+$/, ''))
  }

  get #epoch(): Epoch {
    return this.#epochs.at(-1)!
  }

  get #state(): State {
    return this.#epoch.states.at(-1)!
  }

  get #folder(): string {
    return this.#folders.at(-1)!
  }

  // ---- the history

  async live(): Promise<void> {
    const bench = this.#bench
    const random = this.#random
    this.#clientUrl = await bench.url()
    this.#peerUrl = await bench.url()
    this.#restoreFlags = await bench.restoreFlags(this.#peerUrl)
    await this.#startMember(bench.path('data'))
    this.#emptyBytes = await this.#noteSize()
    this.#link = await ClientLink.start(bench.scope, Number(new URL(this.#clientUrl).port))
    freeAfter(bench.scope, () => this.#keeper?.stop())
    this.#epochs.push({ states: [EMPTY], compactions: [0], history: 0, isSaved: false })
    await this.#writeSome(0.2)
    await this.#catchUp()
    for (const left = [...EPOCHS]; left.length > 0;) {
      const logFrom = this.#io.stderr.length
      const { outage, restoreChance } = left.splice(random.below(left.length), 1)[0]!
      const isRestore = random.chance(restoreChance)
      trace?.(`outage: ${outage}`)
      if (outage === 'stop' || outage === 'restart without scratch space') await this.#stopKeeper()
      if (outage === 'stall') this.#link.stall()
      const rejections = this.#disk.rejections
      const code = random.pick(['ENOSPC', 'EDQUOT'] as const)
      if (outage === 'full disk') this.#disk.limit({ paths: /./, code, roomBytes: random.below(100) })
      if (outage === 'restart without scratch space')
        this.#disk.limit({ paths: /unfinished/, code, roomBytes: 0 })
      if (outage === 'network') {
        this.#link.stall()
        this.#link.cut()
      }
      if (isRestore) await this.#restoreCluster(logFrom)
      else {
        const epoch = this.#epoch
        // After a gap the backup needs a snapshot, for which there must be space.
        await this.#writeSome({ none: 1, 'restart without scratch space': 0 }[outage as string] ?? 0.25)
        if (outage === 'stall') await this.#stayStalled()
        if (outage === 'full disk') await this.#freeWhenFull(rejections)
        await this.#catchUp()
        this.#disk.free()
        const log = this.#io.stderr.slice(logFrom)
        assert.ok(
          !NEW_HISTORY.test(log),
          'the backup reports a new history, but the cluster was not restored',
        )
        epoch.isSaved = !GAP.test(log)
        const mayHaveGap = epoch.compactions.at(-1)! > epoch.states[0]!.revision
        assert.ok(epoch.isSaved || mayHaveGap, 'the backup reports a gap, but no change was compacted')
      }
    }
    await this.#stopKeeper()
  }

  /** Meanwhile, the recovery point must not advance. */
  async #stayStalled(): Promise<void> {
    const stalledMs = (this.#epoch.stalledMs = Date.now())
    await eventually('the end of the stall', WAIT_MS, () =>
      Promise.resolve(Date.now() > stalledMs + STALL_MS || undefined),
    )
    const { revision, time } = await rangeOf(this.#folder)
    assert.ok(revision === this.#state.revision || Date.parse(time) <= stalledMs, `status reports ${time}`)
  }

  /** Frees the disk once a write has failed. What was saved until then must be restorable. */
  async #freeWhenFull(rejections: number): Promise<void> {
    while (this.#disk.rejections === rejections) await this.#write(this.#writes.small(this.#state))
    await this.#checkPromise(await rangeOf(this.#folder), 'on a full disk')
    this.#disk.free()
  }

  async #startMember(dataDir: string): Promise<void> {
    const urls = { listenClientUrls: [this.#clientUrl], listenPeerUrls: [this.#peerUrl] }
    this.#member = await this.#bench.start({ dataDir, ...urls })
  }

  /** @param compactionChance the probability of any compactions. A compaction can cause a gap that hides other bugs */
  async #writeSome(compactionChance: number): Promise<void> {
    const random = this.#random
    const weight = random.chance(compactionChance) ? 3 : 0
    for (let i = random.between(6, 16); i > 0; i--) {
      const kind = random.weighted([
        [30, 'small'],
        [1, 'large'],
        [weight, 'compact'],
        [weight, 'churn'],
        [weight, 'cleanUp'],
        [1, 'defragment'],
      ] as const)
      if (kind === 'compact') await this.#compact(random.between(1, this.#state.revision))
      else if (kind === 'defragment') await this.#defragment()
      else if (kind === 'cleanUp') await this.#cleanUp()
      else if (kind !== 'churn') await this.#write(this.#writes[kind](this.#state))
      else {
        for (let round = 0; round < 12; round++) {
          await this.#write(this.#writes.bulky(this.#state))
          if (round % 2 === 1) await this.#compact(this.#state.revision)
        }
      }
    }
  }

  async #write(write: Write): Promise<void> {
    trace?.(`${write.name}: revision ${write.after.revision}`)
    if (write.operations?.length === 1 && this.#random.chance(0.3)) await this.#type(write.operations)
    else await write.send(this.#member.client)
    this.#note(write.after, this.#epoch.compactions.at(-1)!)
  }

  /** Writes through `etcdctl txn`, with a random valid quoting for each word. */
  async #type(operations: readonly (readonly string[])[]): Promise<void> {
    const quoted = (word: string): string =>
      this.#random.pick([
        JSON.stringify(word),
        ...(word.includes("'") ? [] : [`'${word}'`]),
        ...(/[ '"]/.test(word) ? [] : [word]),
      ])
    const lines = operations.map((words) => words.map(quoted).join(' '))
    const io = new MemoryIo({}, `\n${lines.join('\n')}\n\n\n`)
    const flags = [
      `--endpoints=${this.#member.endpoint}`,
      `--command-timeout=${WAIT_MS}ms`,
      `--dial-timeout=${WAIT_MS}ms`,
    ]
    assert.equal(
      await run([...flags, 'txn'], io),
      0,
      `etcdctl txn fails for ${lines.join('; ')}: ${io.stderr}`,
    )
  }

  /** Grows the database, and then reclaims the space as the manual describes. */
  async #cleanUp(): Promise<void> {
    await this.#write(this.#writes.rows(this.#state))
    await this.#write(this.#writes.thinOut(this.#state))
    await this.#compact(this.#state.revision)
    await this.#defragment()
  }

  /** Defragments. The database must then be barely larger than a snapshot, which stores the rows without gaps. */
  async #defragment(): Promise<void> {
    const { client, endpoint } = this.#member
    await this.#noteSize()
    await client.maintenance.defragment(endpoint)
    const sizeBytes = await this.#noteSize()
    let rowBytes = 0
    for await (const { length } of client.maintenance.snapshot(endpoint)) rowBytes += length
    const text = `defragmented to ${sizeBytes} bytes; a snapshot has ${rowBytes}`
    trace?.(text)
    assert.ok(sizeBytes <= DEFRAGMENTED_RATIO_MAX * rowBytes + this.#emptyBytes + SIZE_SLACK_BYTES, text)
  }

  /** @returns the size of the member's database */
  async #noteSize(): Promise<number> {
    const { dbSize } = await this.#member.client.maintenance.status(this.#member.endpoint)
    this.#sizeBytesMax = Math.max(this.#sizeBytesMax, dbSize)
    return dbSize
  }

  async #compact(revision: number): Promise<void> {
    if (revision <= this.#epoch.compactions.at(-1)!) return
    trace?.(`compact ${revision}`)
    // Hash waits for a commit. Rows that are written and removed within one would never count toward the size.
    const grpc = new GrpcClient(new URL(this.#member.endpoint).host)
    await grpc.call(etcdserverpb.MaintenanceService.Hash, {}).finally(() => grpc.close())
    await this.#noteSize()
    await this.#member.client.kv.compact({ revision: BigInt(revision), physical: true })
    this.#note(this.#state, revision)
  }

  #note(state: State, compacted: number): void {
    this.#epoch.states.push(state)
    this.#epoch.compactions.push(compacted)
  }

  /** Restores the cluster from the backup, which reconnects only after the histories have diverged. */
  async #restoreCluster(logFrom: number): Promise<void> {
    const random = this.#random
    const old = this.#state
    await this.#member.close()
    const { firstRevision } = await statusOf(this.#folder)
    const dataDir = this.#bench.path('data')
    const bump = random.chance(0.15) ? 1000 : 0
    const flags = [
      `--data-dir=${dataDir}`,
      ...this.#restoreFlags,
      ...(random.chance(0.2) ? [`--initial-cluster-token=${this.#epochs.length}`] : []),
      ...(bump > 0 ? [`--bump-revision=${bump}`, '--mark-compacted'] : ['--bump-revision=0']),
    ]
    const revision = random.between(Math.max(firstRevision, old.revision - 4), old.revision)
    const { code } = await etcdutl('snapshot', 'restore', this.#folder, `--rev=${revision}`, ...flags)
    if (code !== 0) await etcdutlWell('snapshot', 'restore', this.#folder, ...flags)
    await this.#startMember(dataDir)
    const { state, compacted } = await this.#read(this.#member)
    trace?.(`restored revision ${state.revision}, of ${old.revision}`)
    const epoch = {
      states: [state],
      compactions: [compacted],
      history: this.#epoch.history + 1,
      isSaved: false,
    }
    this.#epochs.push(epoch)
    await this.#writeSome(0.2)
    const wasRefused = await this.#catchUp(true)
    const log = this.#io.stderr.slice(logFrom)
    const again = epoch.states.find((each) => each.revision === old.revision)
    const isSame = bump === 0 && again !== undefined && difference(again.keys, old.keys) === undefined
    const isCompacted = epoch.compactions.at(-1)! >= old.revision && GAP.test(log)
    assert.ok(
      isSame || isCompacted || wasRefused || NEW_HISTORY.test(log),
      `the cluster went back from revision ${old.revision} to ${state.revision}, and the backup does not say so`,
    )
  }

  #startKeeper(): void {
    const client = Client.create({ endpoints: [this.#link.endpoint] })
    const stop = new AbortController()
    const done = keepBackups({
      client,
      timeoutMs: WAIT_MS,
      dir: this.#folder,
      // Sometimes make the next snapshot due soon.
      everyMs: this.#epochs.length > 1 && this.#random.chance(0.3) ? Date.now() - this.#beganMs : 3_600_000,
      keepMs: Infinity,
      pollEveryMs: 60,
      // The recovery point then shows that a poll is complete.
      pollWaitMs: WAIT_MS,
      metricsFile: this.#metricsFile,
      io: this.#io,
      signal: stop.signal,
    }).catch((error: Error) => (keeper.failure = error))
    const keeper: { stop(): Promise<void>; failure?: Error } = {
      async stop() {
        stop.abort()
        await done
        client.close()
      },
    }
    this.#keeper = keeper
  }

  async #stopKeeper(): Promise<void> {
    await this.#keeper?.stop()
    assert.ifError(this.#keeper?.failure)
    this.#keeper = undefined
  }

  /** Ends the outage and the epoch. @returns whether the backup rejected its directory, so that a new one is in use */
  async #catchUp(mayRefuse = false): Promise<boolean> {
    const isStart = this.#keeper === undefined
    if (isStart) this.#startKeeper()
    this.#link.heal()
    try {
      // The first poll may have started before the snapshot.
      await this.#polled()
      await this.#polled()
    } catch (error) {
      if (!isStart || !mayRefuse || !/before it was restored/.test(String(error))) throw error
      await this.#keeper?.stop()
      this.#keeper = undefined
      this.#folders.push(this.#bench.path('backups'))
      await this.#catchUp()
      return true
    }
    const epoch = this.#epoch
    epoch.endMs = Date.now()
    await this.#polled()
    const { revision } = await statusOf(this.#folder)
    assert.equal(
      revision,
      this.#state.revision,
      `status reports revision ${revision} of ${this.#state.revision}`,
    )
    await this.#noteSize()
    const { states, compactions, history } = epoch
    this.#epochs.push({
      states: states.slice(-1),
      compactions: compactions.slice(-1),
      history,
      isSaved: false,
    })
    return false
  }

  /** Resolves when the backup reports that it is up to date. */
  async #polled(): Promise<void> {
    const nowMs = Date.now()
    await eventually('the backup to catch up', WAIT_MS, () => {
      assert.ifError(this.#keeper?.failure)
      const text = existsSync(this.#metricsFile) ? readFileSync(this.#metricsFile, 'utf8') : ''
      const seconds = Number(/^etcd_backup_restorable_timestamp_seconds (\S+)$/m.exec(text)?.[1])
      return Promise.resolve(seconds * 1000 > nowMs + 1 || undefined)
    })
  }

  // ---- the comparison

  async check(): Promise<void> {
    const random = this.#random
    const ended = this.#epochs.filter(({ endMs }) => endMs !== undefined)
    const dataDir = this.#bench.path('restored')
    const { stderr } = await etcdutlWell(
      'snapshot',
      'restore',
      '--bump-revision=0',
      this.#folder,
      `--data-dir=${dataDir}`,
      ...this.#restoreFlags,
    )
    const newest = await this.#bench.withMember({ dataDir }, (member) => this.#read(member))
    this.#assertAtEnd({ ...newest, stderr }, ended.at(-1)!, 'the newest backup')

    for (const [i, epoch] of ended.entries()) {
      const found = await this.#readAll({ timeMs: epoch.endMs! })
      assert.equal(found.length, 1, `${found.length} directories have the end of epoch ${i}`)
      this.#assertAtEnd(found[0]!, epoch, `the backup at the end of epoch ${i}`)
      if (epoch.stalledMs !== undefined) {
        const { revision } = epoch.states.at(-1)!
        for (const { state } of await this.#readAll({ timeMs: epoch.stalledMs })) {
          assert.equal(
            state.revision,
            revision,
            `a time in a stall gives revision ${state.revision}, not ${revision}`,
          )
        }
      }
      const revisions = Array.from({ length: REVISIONS_PER_EPOCH }, () => random.pick(epoch.states).revision)
      for (const revision of new Set(revisions)) await this.#checkRevision(epoch, revision)
    }
    for (let i = 0; i < DAMAGES; i++) await this.#checkDamage()
    await this.#checkRestartAfterDamage()
  }

  /** With a damaged file, a restore of the latest state is exact or fails, and `status` says which. */
  async #checkDamage(): Promise<void> {
    const damage = damageFile(this.#folder, this.#random)
    const what = `after a ${damage.text}`
    trace?.(what)
    const { code, stdout, stderr } = await etcdutl('snapshot', 'status', this.#folder, '-w', 'json')
    const latest = await this.#reader.read(this.#folder, {})
    assert.equal(code === 0, latest !== undefined, `${what}, status exits with ${code}: ${stderr}`)
    if (latest === undefined) assert.ok(stderr.includes(`${damage.name} is `), `${what}: ${stderr}`)
    else {
      assert.notEqual(latest.snapshot, damage.name, `${what}, that snapshot is used`)
      const { revision, keys, leases } = latest.state
      assert.equal(revision, this.#state.revision, `${what}, the latest revision is ${revision}`)
      assert.equal(difference(keys, this.#state.keys), undefined, what)
      const hasLeases = isDeepStrictEqual(new Set(leases.keys()), new Set(this.#state.leases.keys()))
      assert.ok(hasLeases || stderr.includes(damage.name), `${what}, leases differ without a warning`)
    }
    if (stdout !== '') await this.#checkPromise(JSON.parse(stdout) as Status, what)
    damage.undo()
  }

  /** The revisions that `status` reports must be restorable. */
  async #checkPromise({ firstRevision, revision: last }: Status, what: string): Promise<void> {
    for (const revision of new Set([this.#random.between(firstRevision, last), last])) {
      const restored = await this.#reader.read(this.#folder, { revision })
      assert.ok(
        restored !== undefined,
        `${what}, status reports revision ${revision}, which cannot be restored`,
      )
      const isKnown = this.#epochs
        .flatMap(({ states }) => states)
        .some(
          (each) => each.revision === revision && difference(restored.state.keys, each.keys) === undefined,
        )
      assert.ok(isKnown, `${what}, revision ${revision} is of no history`)
    }
  }

  /** A backup that starts on a damaged directory makes the latest state restorable again. */
  async #checkRestartAfterDamage(): Promise<void> {
    const what = `the backup that started after a ${damageFile(this.#folder, this.#random).text}`
    trace?.(what)
    await this.#writeSome(0)
    await this.#catchUp()
    await this.#stopKeeper()
    this.#assertAtEnd((await this.#reader.read(this.#folder, {}))!, this.#epoch, what)
  }

  #assertAtEnd(restored: Restored, epoch: Epoch, what: string): void {
    const { state, compacted } = restored
    const model = epoch.states.at(-1)!
    assert.equal(
      state.revision,
      model.revision,
      `${what} has revision ${state.revision}, not ${model.revision}`,
    )
    const used = new Set([...model.keys.values()].map(({ lease }) => lease))
    // The backup cannot detect that a lease ID without keys was granted again.
    const isVague = (id: bigint): boolean => !used.has(id) && this.#writes.ttls.get(id)!.length > 1
    const known = (leases: State['leases']): Map<bigint, unknown> =>
      new Map([...leases].map(([id, ttl]) => [id, isVague(id) || ttl]))
    const fault = difference(state.keys, model.keys) ?? difference(known(state.leases), known(model.leases))
    assert.ok(fault === undefined, `${what}: ${fault}`)
    this.#assertFits(restored, what)
    const expected = epoch.compactions.at(-1)!
    // A compaction at revision 1 changes nothing.
    assert.equal(
      Math.max(compacted, 1),
      Math.max(expected, 1),
      `${what} is compacted at ${compacted}, not ${expected}`,
    )
  }

  #assertFits({ sizeBytes }: Restored, what: string): void {
    const limit = this.#sizeBytesMax
    assert.ok(
      sizeBytes <= limit + SIZE_SLACK_BYTES,
      `${what} has ${sizeBytes} bytes, the cluster at most ${limit}`,
    )
  }

  /**
   * Any state restored for a revision must belong to a single history. If `epoch` was saved, its state must be
   * restorable.
   */
  async #checkRevision(epoch: Epoch, revision: number): Promise<void> {
    const what = `revision ${revision}`
    const epochs = this.#epochs.filter(({ states }) => states.some((state) => state.revision === revision))
    const stateIn = ({ states }: Epoch): State => states.find((state) => state.revision === revision)!
    let isFound = false
    for (const restored of await this.#readAll({ revision })) {
      const { state } = restored
      assert.equal(state.revision, revision, `${what} comes back as ${state.revision}`)
      const alike = epochs.filter((each) => difference(state.keys, stateIn(each).keys) === undefined)
      assert.ok(alike.length > 0, `${what} is of no history: ${difference(state.keys, stateIn(epoch).keys)}`)
      isFound ||= alike.includes(epoch)
      this.#assertLeases(restored, alike, what)
      if (!alike.every(({ isSaved }) => isSaved)) continue
      this.#assertFits(restored, what)
      const least = Math.min(...alike.map((each) => each.compactions[each.states.indexOf(stateIn(each))]!))
      const most = Math.max(...alike.map(({ compactions }) => compactions.at(-1)!))
      const compacted = Math.max(restored.compacted, 1)
      const text = `${what} is compacted at ${compacted}, the cluster between ${least} and ${most}`
      assert.ok(compacted >= least && compacted <= Math.max(most, 1), text)
    }
    assert.ok(isFound || !epoch.isSaved, `${what} is missing, and the backup has not reported a gap`)
  }

  /**
   * Leases with keys must match exactly. A lease without keys may match any state of the epochs that contain the
   * revision.
   */
  #assertLeases({ state, stderr }: Restored, epochs: readonly Epoch[], what: string): void {
    const states = epochs.flatMap((epoch) => epoch.states)
    const used = [...state.keys.values()].map(({ lease }) => lease).filter((id) => id !== 0n)
    const lasting = [...states[0]!.leases.keys()].filter((id) => states.every(({ leases }) => leases.has(id)))
    for (const id of [...used, ...lasting]) assert.ok(state.leases.has(id), `${what} lacks lease ${id}`)
    for (const [id, ttl] of state.leases) {
      const having = states.filter(({ leases }) => leases.has(id))
      assert.ok(having.length > 0, `${what} has lease ${id}, which did not exist`)
      const ttls = this.#writes.ttls.get(id)!
      const isNamed = stderr.includes(`"${id.toString(16).padStart(16, '0')}"`)
      if (isNamed) {
        const wasPolled = ttls.length === 1 && epochs.every(({ states }) => states[0]!.leases.has(id))
        assert.ok(ttl === UNKNOWN_TTL && !wasPolled, `${what}: lease ${id} is reported as unknown`)
      } else {
        const isRight = ttls.includes(ttl) || having.some(({ leases }) => leases.get(id) === ttl)
        assert.ok(isRight, `${what}: lease ${id} of ${ttls.join(' or ')} s comes back with ${ttl} s`)
      }
    }
  }

  async #readAll(target: { revision?: number; timeMs?: number }): Promise<Restored[]> {
    const directories = this.#folders.flatMap((folder) => [
      folder,
      ...readdirSync(folder).flatMap((name) => (name.startsWith('history-') ? join(folder, name) : [])),
    ])
    const found = []
    for (const directory of directories) found.push(await this.#reader.read(directory, target))
    return found.filter((restored) => restored !== undefined)
  }

  async #read({ client, endpoint }: RunningMember): Promise<Omit<Restored, 'stderr'>> {
    const { dbSize } = await client.maintenance.status(endpoint)
    const { compactRevision } = await client.maintenance.hashKv(endpoint, 0n)
    return { state: await stateOf(client), sizeBytes: dbSize, compacted: Math.max(compactRevision, 0) }
  }
}

/** What `status` prints even while a gap is waiting for its snapshot. */
async function rangeOf(folder: string): Promise<Status> {
  return JSON.parse((await etcdutl('snapshot', 'status', folder, '-w', 'json')).stdout) as Status
}

async function statusOf(folder: string): Promise<Status> {
  const { stdout } = await etcdutlWell('snapshot', 'status', folder, '-w', 'json')
  return JSON.parse(stdout) as Status
}
