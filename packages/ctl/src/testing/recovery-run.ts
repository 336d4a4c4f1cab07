/**
 * Runs one random history on a cluster with membership changes, and takes crash images at many points. The offline
 * tools and `recover` run on those images, intact and corrupted, and their results are compared with the model.
 */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { dataPaths, rewriteDatabase } from '@etcd-ts/data-dir'
import { systemClock } from '@etcd-ts/platform'
import type { MemberOptions } from '@etcd-ts/server'
import { type Scope, SeededRandom, eventually, trace } from '@etcd-ts/testkit'
import { copyImage, damages, fingerprint, leftovers } from './crash-image.ts'
import {
  EMPTY,
  MANY_KEYS,
  type State,
  type Write,
  Writes,
  assertSameState,
  difference,
  stateOf,
} from './store-model.ts'
import { type RunningMember, WAIT_MS, Workbench, etcdutl, etcdutlWell } from './workbench.ts'

const SIZE_SLACK_BYTES = 64 * 1024

interface Host {
  readonly name: string
  readonly peerUrl: string
  readonly dataDir: string
  member?: RunningMember | undefined
}

/** The images of a simultaneous crash of all hosts. */
interface Crash {
  readonly images: readonly string[]
  /** The image of the host that had an operation in progress. */
  readonly image: string
  /** The last acknowledged write: its position in the model's states, and an upper bound for its log index. */
  readonly acknowledged: { readonly place: number; readonly index: number }
}

interface Report {
  readonly directories: readonly { readonly faults: readonly string[]; readonly raftIndex?: number }[]
  readonly raftIndex: number
  readonly mayMissWrites: boolean
  readonly newCluster: { readonly name: string; readonly others: readonly string[] }
  readonly steps: readonly string[]
}

export async function runRecoveryHistory(scope: Scope, seed: number): Promise<void> {
  const run = new RecoveryRun(scope, seed)
  await run.live()
  await run.check()
}

class RecoveryRun {
  readonly #random: SeededRandom
  readonly #bench: Workbench
  readonly #writes: Writes
  readonly #hosts: Host[] = []
  /** The state after each write. */
  readonly #states: State[] = [EMPTY]
  readonly #crashes: Crash[] = []
  #acknowledged = { place: 0, index: 0 }
  #compacted = 0
  #sizeBytesMax = 0
  #options: MemberOptions = {}

  constructor(scope: Scope, seed: number) {
    this.#random = new SeededRandom(seed)
    this.#bench = new Workbench(scope)
    this.#writes = new Writes(this.#random.fork())
  }

  get #state(): State {
    return this.#states.at(-1)!
  }

  get #running(): RunningMember[] {
    return this.#hosts.flatMap(({ member }) => member ?? [])
  }

  // ---- the history

  async live(): Promise<void> {
    const random = this.#random
    const hosts = this.#hosts
    for (let i = 0, size = random.chance(0.15) ? 1 : 3; i < size; i++) {
      hosts.push({ name: `m${i}`, peerUrl: await this.#bench.url(), dataDir: this.#bench.path('data') })
    }
    this.#options = {
      initialCluster: hosts.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(','),
      snapshotCount: 5,
      snapshotCatchupEntries: 2,
      backendBatchLimit: random.pick([20, 10_000]),
      compactionBatchLimit: 100,
    }
    await Promise.all(hosts.map((host) => this.#start(host)))
    await this.#writeSome()
    const away = hosts.length > 1 ? random.pick(hosts) : undefined
    if (away !== undefined) {
      await this.#stop(away)
      await this.#writeSome()
      await this.#crashDuring(away, this.#start(away))
      if (random.chance(0.8)) await this.#stop(random.pick(hosts.filter((host) => host !== away)))
      await this.#writeSome()
    }
    const host = hosts.find(({ member }) => member !== undefined)!
    const { client, endpoint } = host.member!
    for (let i = 0; i < 2; i++) {
      const written = this.#write(this.#writes.large(this.#state, MANY_KEYS))
      // HashKV waits for the rows that are written after the response.
      await this.#crashDuring(
        host,
        written.then(() => client.maintenance.hashKv(endpoint, 0n)),
      )
    }
    const compaction = { revision: BigInt(this.#state.revision), physical: true }
    await this.#crashDuring(
      host,
      random.chance(0.7) ? client.kv.compact(compaction) : client.maintenance.defragment(endpoint),
    )
    await Promise.all(this.#running.map((member) => member.close()))
  }

  async #start(host: Host): Promise<void> {
    const { name, dataDir, peerUrl } = host
    host.member = await this.#bench.start({ ...this.#options, name, dataDir, listenPeerUrls: [peerUrl] })
  }

  async #stop(host: Host): Promise<void> {
    trace?.(`stop ${host.name}`)
    await this.#noteSizes()
    await host.member?.close()
    host.member = undefined
    // A linearizable read waits for the new leader, so that no write goes to the one that left.
    await this.#running[0]!.client.kv.range({ key: Buffer.of(0) })
  }

  async #noteSizes(): Promise<void> {
    for (const { client, endpoint } of this.#running) {
      this.#sizeBytesMax = Math.max(this.#sizeBytesMax, (await client.maintenance.status(endpoint)).dbSize)
    }
  }

  async #writeSome(): Promise<void> {
    const random = this.#random
    for (let i = random.between(8, 14); i > 0; i--) {
      const kind = random.weighted([
        [30, 'small'],
        [1, 'large'],
        [6, 'bulky'],
      ] as const)
      await this.#write(this.#writes[kind](this.#state))
      const { revision } = this.#state
      if (kind !== 'bulky' || revision <= this.#compacted) continue
      await this.#running[0]!.client.kv.compact({ revision: BigInt(revision), physical: true })
      this.#compacted = revision
    }
    await this.#noteSizes()
  }

  async #write(write: Write): Promise<void> {
    trace?.(`${write.name}: revision ${write.after.revision}`)
    const { client, endpoint } = this.#running[0]!
    await write.send(client)
    const { raftAppliedIndex } = await client.maintenance.status(endpoint)
    this.#acknowledged = { place: this.#states.push(write.after) - 1, index: raftAppliedIndex }
  }

  /** Takes images of all directories each time `work` changes the files of `host`. */
  async #crashDuring(host: Host, work: Promise<unknown>): Promise<void> {
    const state = { isDone: false }
    const done = work.finally(() => (state.isDone = true))
    done.catch(() => undefined) // awaited below
    for (let seen = fingerprint(host.dataDir); !state.isDone; await systemClock.sleep(1)) {
      const now = fingerprint(host.dataDir)
      if (now === seen) continue
      seen = now
      const images = this.#hosts.map(({ dataDir }) => copyImage(dataDir, this.#bench.path('image')))
      const image = images[this.#hosts.indexOf(host)]!
      trace?.(`crash: ${image}`)
      this.#crashes.push({ images, image, acknowledged: this.#acknowledged })
    }
    await done
    await this.#noteSizes()
  }

  // ---- the comparison

  async check(): Promise<void> {
    const random = this.#random
    // Checks that start no member are cheap, so they run for every crash.
    for (const crash of this.#crashes) {
      await this.#checkReading(crash.image)
      await this.#checkIntact(crash)
      await this.#checkRecovery(crash, false)
    }
    const { image } = random.pick(this.#crashes)
    const whole = await this.#stateAfterStart(copyImage(image, this.#bench.path('copy')))
    await this.#checkFile(image, whole)
    await this.#checkDirectory(image, whole)
    await this.#checkRecovery(random.pick(this.#crashes), true)
  }

  /** Copies an image, and sometimes adds the leftovers of another crash point. */
  #copy(image: string): string {
    const dataDir = copyImage(image, this.#bench.path('copy'))
    if (this.#random.chance(0.5)) return dataDir
    const name = this.#random.pick(Object.keys(leftovers))
    trace?.(`${dataDir}: ${name}`)
    leftovers[name]!(dataDir, this.#random)
    return dataDir
  }

  /** The position of a member's state in the model's states. */
  #placeOf(state: State, what: string): number {
    const alike = this.#states.filter(({ revision }) => revision === state.revision)
    assert.ok(alike.length > 0, `${what} has revision ${state.revision}, which the cluster never had`)
    const same = alike.findLast(({ leases }) => difference(state.leases, leases) === undefined) ?? alike[0]!
    assertSameState(state, same, what)
    return this.#states.lastIndexOf(same)
  }

  async #json<Result>(...args: readonly string[]): Promise<Result> {
    return JSON.parse((await etcdutlWell(...args, '-w', 'json')).stdout) as Result
  }

  /** Tools that read a database in place must agree with those that open a copy through the backend. */
  async #checkReading(image: string): Promise<void> {
    const { db } = dataPaths(image)
    const copy = this.#bench.path('db')
    await rewriteDatabase(copy, { source: db })
    const command = this.#random.pick([['hashkv'], ['snapshot', 'status', '--skip-hash-check']])
    const [found, opened] = [
      await this.#json<object>(...command, db),
      await this.#json<object>(...command, copy),
    ]
    const text = (facts: object): string => JSON.stringify({ ...facts, totalSize: undefined })
    assert.ok(
      text(found) === text(opened),
      `${command.join(' ')} prints ${text(found)}, but ${text(opened)} once the file was opened`,
    )
  }

  /**
   * A crash is not corruption: `recover` must reach the end of the WAL. If `db` lags behind, the tools that read it
   * must warn.
   */
  async #checkIntact({ image, acknowledged }: Crash): Promise<void> {
    const { code, stdout, stderr } = await etcdutl('recover', this.#copy(image), '-w', 'json')
    assert.ok(code === 0, `recover fails after a crash: ${stderr}`)
    const { directories, raftIndex } = JSON.parse(stdout) as Report
    const [{ faults, raftIndex: last } = { faults: [] }] = directories
    assert.ok(faults.length === 0, `recover takes a crash for damage: ${faults.join()}`)
    assert.ok(raftIndex === last, `recover uses ${raftIndex} of ${last} entries after a crash`)
    if (raftIndex < acknowledged.index) return
    const status = await etcdutlWell('snapshot', 'status', dataPaths(image).db, '-w', 'json')
    const lacking = this.#states[acknowledged.place]!.revision - (JSON.parse(status.stdout) as State).revision
    const text = `the file lacks ${lacking} acknowledged revisions, and status does not say so`
    assert.ok(lacking <= 0 || status.stderr.includes('not in this file'), text)
  }

  /** The state of a member after it has started alone on a directory. */
  #stateAfterStart(dataDir: string): Promise<State> {
    return this.#bench.withMember({ dataDir, forceNewCluster: true }, ({ client }) => stateOf(client))
  }

  /** `db` alone must hold a past state of the cluster, and the tools must warn if the WAL has later entries. */
  async #checkFile(image: string, expected: State): Promise<void> {
    const { db } = dataPaths(image)
    const dataDir = this.#bench.path('restored')
    const flags = [`--data-dir=${dataDir}`, ...(await this.#bench.restoreFlags())]
    const { stderr } = await etcdutlWell(
      'snapshot',
      'restore',
      db,
      '--skip-hash-check',
      '--bump-revision=0',
      ...flags,
    )
    const printed = await this.#json<{ hash: number; hashRevision: number }>('hashkv', db)
    const state = await this.#bench.withMember({ dataDir }, async ({ client, endpoint }) => {
      const { hash, header } = await client.maintenance.hashKv(endpoint, 0n)
      assert.deepEqual(
        [printed.hash, printed.hashRevision],
        [hash, header?.revision],
        'hashkv differs from the member',
      )
      return stateOf(client)
    })
    const place = this.#placeOf(state, 'the restored file')
    const whole = this.#placeOf(expected, 'the member')
    const text = `the file lacks ${whole - place} writes of the log, and restore does not say so`
    assert.ok(place >= whole || stderr.includes('not in this file'), text)
  }

  /** Running a tool on a directory must not change the state that a member then starts with. */
  async #checkDirectory(image: string, expected: State): Promise<void> {
    const tool = this.#random.pick(['defrag', 'migrate', 'backup', 'recover'])
    const dataDir = this.#copy(image)
    const target = this.#bench.path(tool)
    if (tool === 'recover') {
      const { stderr } = await etcdutlWell(tool, dataDir, `--data-dir=${target}`, '--yes')
      const state = await this.#bench.withMember({ dataDir: target }, ({ client }) => stateOf(client))
      return assertSameState({ ...state, revision: state.revision - bumpIn(stderr) }, expected, tool)
    }
    const flags = { migrate: ['--target-version=3.6'], backup: [`--backup-dir=${target}`] }[tool] ?? []
    await etcdutlWell(tool, `--data-dir=${dataDir}`, ...flags)
    assertSameState(
      await this.#stateAfterStart(existsSync(target) ? target : dataDir),
      expected,
      `after ${tool}`,
    )
  }

  /**
   * Recovers from a subset of the directories, some of them corrupted. @param isCarriedOut false to check only the
   * plan
   */
  async #checkRecovery({ images, acknowledged }: Crash, isCarriedOut: boolean): Promise<void> {
    const random = this.#random
    const lost = images.length > 1 ? random.below(images.length + 1) : -1
    const left = images.filter((_, i) => i !== lost)
    const directories = left.map((image) => {
      const dataDir = this.#copy(image)
      const names = Object.keys(damages).filter((name) =>
        random.chance(name.includes('database') ? 0.35 : 0.15),
      )
      for (const name of names) damages[name]!(dataDir, random)
      return { dataDir, names }
    })
    const what = `recover with ${directories.map(({ names }) => `[${names.join(', ')}]`).join(' ')}`
    trace?.(what)
    const dataDir = this.#bench.path('recovered')
    const args = [...directories.map((each) => each.dataDir), `--data-dir=${dataDir}`, '-w', 'json']
    const { code, stdout, stderr } = await etcdutl('recover', ...args, ...(isCarriedOut ? ['--yes'] : []))
    const intact = directories.filter(({ names }) => names.length === 0)
    if (code !== 0) {
      const hasDatabase = directories.some(({ names }) => !names.join().includes('database'))
      return assert.ok(!hasDatabase && stderr.includes('none of the directories'), `${what}: ${stderr}`)
    }
    const report = JSON.parse(stdout) as Report
    for (const [i, { names }] of directories.entries()) {
      const { faults } = report.directories[i]!
      assert.ok(names.length > 0 || faults.length === 0, `${what} reports ${faults.join()}`)
      assert.ok(
        !/database|lost/.test(names.join()) || faults.length > 0,
        `${what} does not report the damage`,
      )
    }
    const { index, place } = acknowledged
    const claim = `${what} says that nothing is missing`
    assert.ok(
      report.mayMissWrites || report.raftIndex >= index,
      `${claim}, at entry ${report.raftIndex} of ${index}`,
    )
    assert.ok(
      2 * intact.length < this.#hosts.length || !report.mayMissWrites,
      `${what} doubts an intact majority`,
    )
    if (!isCarriedOut) return

    // A member with a data directory starts whatever URLs it advertises, so outdated flags must work too.
    const usual = { initialAdvertisePeerUrls: [await this.#bench.url()] }
    const first = this.#hosts.find(({ name }) => name === report.newCluster.name)
    const options = {
      ...usual,
      ...(first && { listenPeerUrls: [first.peerUrl] }),
      ...optionsIn(report.steps[1]!),
    }
    const { client, endpoint } = await this.#bench.start({ ...options, dataDir })
    const { dbSize } = await client.maintenance.status(endpoint)
    const limit = this.#sizeBytesMax
    assert.ok(
      dbSize <= limit + SIZE_SLACK_BYTES,
      `${what} makes ${dbSize} bytes, the cluster had at most ${limit}`,
    )
    const state = await stateOf(client)
    const found = this.#placeOf({ ...state, revision: state.revision - bumpIn(stderr) }, what)
    assert.ok(report.mayMissWrites || found >= place, `${claim}, but ${place - found} writes are`)

    const joiner = this.#hosts.find(({ name }) => name === report.newCluster.others[0])
    if (first === undefined || joiner === undefined) return
    assert.deepEqual(
      options.initialAdvertisePeerUrls,
      [first.peerUrl],
      `${first.name} advertises a URL that is not its own`,
    )
    const [, common = '', ...lines] = report.steps[2]!.split('\n')
    const flags = common + (lines.find((line) => line.includes(`and ${joiner.name} `)) ?? '')
    const { name, peerUrl } = joiner
    const joining = {
      ...usual,
      name,
      listenPeerUrls: [peerUrl],
      ...optionsIn(flags),
      dataDir: this.#bench.path('data'),
    }
    assert.deepEqual(
      joining.initialAdvertisePeerUrls,
      [peerUrl],
      `${name} would advertise a URL that is not its own`,
    )
    await this.#bench.withMember(joining, async (member) => {
      await eventually(`a vote for ${name}`, WAIT_MS, async () => {
        return (await member.client.maintenance.status(member.endpoint)).isLearner ? undefined : true
      })
      assertSameState(await stateOf(member.client), state, `${name}, which has joined`)
    })
  }
}

/** Parses the flags of a printed recovery step into member options. */
function optionsIn(text: string): MemberOptions {
  const options = [...text.matchAll(/--([a-z-]+)(?:=(\S+))?/g)].map(([, flag = '', value]) => [
    flag.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase()),
    flag.endsWith('urls') ? value?.split(',') : (value ?? true),
  ])
  return Object.fromEntries(options) as MemberOptions
}

/** The amount by which a recovery says that it has raised the revision. */
function bumpIn(stderr: string): number {
  const bump = Number(/"bump-amount":(\d+)/.exec(stderr)?.[1])
  assert.ok(bump >= 1e9, stderr)
  return bump
}
