// Three members in one process elect a leader, replicate a list of words, survive a crash, and catch up from a snapshot.
// Run it with `npm run example:raft`. Add `-- --messages` to see every message, or a number to choose other election timeouts.
import {
  type Entry,
  EntryType,
  type HardState,
  type Message,
  MessageType,
  Raft,
  RaftLog,
  type Snapshot,
  type Write,
  emptyConfState,
  messageTypeName,
  newEntry,
} from '../index.ts'

const IDS = [1n, 2n, 3n]
const confState = { ...emptyConfState(), voters: IDS }
const limits = {
  messageBytes: 1024,
  inflightMessages: 16,
  inflightBytes: Infinity,
  catchUpBytes: Infinity,
  unappliedBytes: Infinity,
}

// Raft has no randomness, clock, network or disk of its own. These stand in for them.
let seed = Number(process.argv.find((word) => /^[1-9]\d{0,8}$/.test(word)) ?? 1)
const random = { below: (bound: number): number => (seed = (seed * 48_271) % 2_147_483_647) % bound }
let ticks = 0
const network: Message[] = []

/** What survives a crash. */
class Disk {
  hardState: HardState = { term: 0, vote: 0n, commit: 0 }
  snapshot: Snapshot = { data: undefined, metadata: { index: 0, term: 0, confState } }
  /** The log after the snapshot. */
  entries: Entry[] = []

  write({ hardState, snapshot, entries }: Write): void {
    if (hardState !== undefined) this.hardState = hardState
    if (snapshot !== undefined) [this.snapshot, this.entries] = [snapshot, []]
    const firstNew = entries[0]?.index ?? Infinity
    this.entries = [...this.entries.filter(({ index }) => index < firstNew), ...entries]
  }
}

/** A running member: Raft, its driver, and a state machine that is a line of words. */
class Member {
  readonly raft: Raft
  readonly disk: Disk
  words: string
  #role = 'follower'

  /** A first start and a restart are the same: Raft hands out the committed entries after the snapshot again. */
  constructor(id: bigint, disk: Disk) {
    const log = new RaftLog(disk.snapshot.metadata, disk.entries)
    const options = { id, electionTicks: 10, electionTimeoutMs: 0, preVote: true, limits, random }
    this.raft = new Raft(options, { hardState: disk.hardState, confState, log })
    this.disk = disk
    this.words = textOf(disk.snapshot.data)
  }

  /** Carries out what the inputs since the last call have caused. */
  drive(): void {
    const { raft } = this
    for (let effects; (effects = raft.takeEffects()) !== undefined;) {
      const { messages, write, committed } = effects
      if (raft.role !== this.#role) this.say(`is ${(this.#role = raft.role)} in term ${raft.term}`)
      for (const message of messages) this.#send(message)
      if (write !== undefined) this.#write(write)
      for (const entry of committed) this.#apply(entry)
      if (committed.length > 0) raft.applied(committed)
    }
  }

  #send(message: Message): void {
    if (message.type !== MessageType.MsgSnap) return void network.push(message)
    // Raft does not know the state machine, so the driver adds it.
    network.push({ ...message, snapshot: this.disk.snapshot })
    this.raft.reportSnapshot(message.to, running.has(message.to))
  }

  #write(write: Write): void {
    this.disk.write(write)
    if (write.snapshot !== undefined) {
      this.words = textOf(write.snapshot.data)
      this.say(`installs a snapshot at index ${write.snapshot.metadata.index}: "${this.words}"`)
    }
    // A real disk reports this later. Until then, Raft holds back the votes and acknowledgements that depend on the write.
    if (write.isAwaited) this.raft.synced(write.sequence)
  }

  #apply({ index, data }: Entry): void {
    // Each leader begins its term with an empty entry.
    if (data === undefined) return
    this.words = `${this.words} ${textOf(data)}`.trim()
    this.say(`applies entry ${index}: "${this.words}"`)
  }

  /** Replaces the applied entries with a snapshot. */
  compact(): void {
    const { log } = this.raft
    const index = log.applied
    this.disk.snapshot = {
      data: Buffer.from(this.words),
      metadata: { index, term: log.termAt(index)!, confState },
    }
    this.disk.entries = this.disk.entries.filter((entry) => entry.index > index)
    log.compact(index)
    this.say(`compacts its log through index ${index}`)
  }

  say(text: string): void {
    console.log(`  tick ${ticks}: m${this.raft.id} ${text}`)
  }
}

const textOf = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString()
const running = new Map(IDS.map((id) => [id, new Member(id, new Disk())]))
const leader = (): Member | undefined => [...running.values()].find(({ raft }) => raft.role === 'leader')
const allHave = (word: string): boolean => [...running.values()].every(({ words }) => words.endsWith(word))

/** Lets time pass. A message takes one tick, and is lost if its recipient is down. */
function runUntil(isDone: () => boolean): void {
  while (!isDone()) {
    ticks++
    for (const message of network.splice(0)) {
      const member = running.get(message.to)
      if (process.argv.includes('--messages'))
        member?.say(`receives ${messageTypeName(message.type)} from m${message.from}`)
      member?.raft.receive(message)
    }
    for (const member of running.values()) {
      member.raft.tick()
      member.drive()
    }
  }
}

function replicate(word: string): void {
  runUntil(() => leader() !== undefined)
  leader()!.say(`proposes "${word}"`)
  leader()!.raft.propose([newEntry(EntryType.EntryNormal, Buffer.from(word))])
  runUntil(() => allHave(word))
}

console.log('Three members elect a leader, which replicates a write.')
replicate('one')

const {
  raft: { id: crashedId },
  disk: crashedDisk,
} = leader()!
console.log(`m${crashedId} crashes. The other two are a quorum, and go on.`)
running.delete(crashedId)
replicate('two')
for (const member of running.values()) member.compact()

console.log(
  `m${crashedId} restarts from its disk. The entries that it has missed are gone, so it needs a snapshot.`,
)
running.set(crashedId, new Member(crashedId, crashedDisk))
runUntil(() => allHave('two'))
replicate('three')
