// Random v2 API requests, sent to our server and to etcd. The responses, events and statistics must be equal.
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import {
  SeededRandom,
  ServerProcess,
  type ServerProgram,
  count,
  eventually,
  ourServer,
  realServer,
  seeds,
  skipWithout,
  tier,
  underSeed,
} from '@etcd-ts/testkit'
import { type V2Answer, V2Client, type V2Wait } from './v2-client.ts'
import { V2Generator, type V2Request } from './v2-requests.ts'

const operations = count({ ci: 1_500, local: 1_500 })
const tried = seeds({ ci: 2, local: 2, long: 4, lowMax: 4 })

const WAIT_MS = 120_000
/** The number of requests between two comparisons of the events that waiting requests received. */
const ROUND = 250
const WAITS_OPEN = 6
/** The number of requests in a round whose nodes live for a second. */
const SHORT_ROUND = 20
const SHORT_ROUNDS = 3
/** How long requests may continue after one that sets a TTL of one second. */
const SHORT_LIVES_MS = 300

/** A waiting request, and what it received: the confirmation, then events. */
interface Wait {
  readonly told: () => readonly string[]
  readonly wait: V2Wait
}

interface Side {
  readonly title: string
  readonly client: V2Client
}

async function startSide(t: TestContext, program: ServerProgram): Promise<Side> {
  const server = await ServerProcess.start(t, { program, flags: ['--enable-v2'] })
  return { title: program.title, client: new V2Client(t, server.clientUrl) }
}

async function openWait({ client }: Side, path: string): Promise<Wait> {
  const wait = await client.wait(path)
  const { statusCode, headers } = wait.response
  const first = `${statusCode} ${String(headers['x-etcd-index'])} ${headers['content-type']}`
  return { wait, told: () => [first, ...wait.lines.map(comparableBody)] }
}

/** Headers whose values are compared. The others in `THERE` only have to be present. */
const SAME = ['content-type', 'x-etcd-index', 'allow', 'location', 'access-control-allow-origin']
const THERE = ['x-raft-index', 'x-raft-term', 'x-etcd-cluster-id', 'date']

function comparable({ status, headers, body }: V2Answer): object {
  return {
    status,
    headers: Object.fromEntries([
      ...SAME.map((name) => [name, headers[name]]),
      ...THERE.map((name) => [name, headers[name] !== undefined]),
    ]) as object,
    body: comparableBody(body),
  }
}

const EXPIRATION = /"expiration":"[^"]*"/g
const LONG_TTL = /"ttl":\d{3,}/g

/** Without `sorted`, nodes come in any order. Times differ a little between the servers. */
function comparableBody(body: string): string {
  const text = body.replace(EXPIRATION, '"expiration":"..."').replace(LONG_TTL, '"ttl":...')
  if (!text.includes('"nodes":[')) return text
  return JSON.stringify(sorted(JSON.parse(text.replaceAll('"ttl":...', '"ttl":0'))))
}

function sorted(value: unknown): unknown {
  if (Array.isArray(value)) {
    const texts = value.map((item) => JSON.stringify(sorted(item)))
    return texts.toSorted((a, b) => (a < b ? -1 : 1)).map((text) => JSON.parse(text) as unknown)
  }
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, sorted(member)]))
}

class Comparison {
  readonly #sides: readonly Side[]
  readonly #generator: V2Generator
  readonly #seed: number
  #waits: (readonly Wait[])[] = []
  #done = 0

  constructor(sides: readonly Side[], seed: number) {
    this.#sides = sides
    this.#seed = seed
    this.#generator = new V2Generator(new SeededRandom(seed), { anyBytes: true })
  }

  async run(length: number): Promise<void> {
    const shortRoundEvery = Math.floor(length / ROUND / SHORT_ROUNDS) || 1
    for (let round = 0; this.#done < length; round++) {
      while (this.#waits.length < WAITS_OPEN) await this.#openWait()
      for (let i = 0; i < Math.min(ROUND, length - this.#done); i++) await this.#compareNext()
      if (round % shortRoundEvery === 0) await this.#letLivesEnd()
      await this.#compareWaits()
      await this.#compare({ method: 'GET', path: '/v2/keys/?recursive=true&sorted=true' })
      await this.#compareStats()
    }
    for (const waits of this.#waits) for (const { wait } of waits) wait.close()
  }

  get #where(): string {
    return `seed ${this.#seed}, request ${this.#done}`
  }

  async #compareNext(): Promise<void> {
    await this.#compare(this.#generator.next())
    this.#done++
  }

  async #compare(asked: V2Request): Promise<void> {
    const answers = await Promise.all(this.#sides.map((side) => side.client.ask(asked)))
    const [first, second] = answers.map(comparable)
    assert.deepEqual(first, second, `${this.#where}: ${JSON.stringify(asked)}`)
    const index = Number(/"modifiedIndex":(\d+)/.exec(answers[0]?.body ?? '')?.[1] ?? 0)
    if (index > 0) this.#generator.saw(index)
  }

  async #openWait(): Promise<void> {
    const generator = this.#generator
    const where = generator.chance(4) ? '/' : generator.keyPath()
    const answers = await Promise.all(
      this.#sides.map((side) => side.client.ask({ method: 'GET', path: '/v2/keys/' })),
    )
    const index = Number(answers[0]?.headers['x-etcd-index'])
    const since = generator.pick([
      0,
      0,
      1,
      index - generator.integer(1200),
      index - generator.integer(50),
      index + 20,
    ])
    const query = [
      'wait=true',
      ...(generator.chance(2) ? ['recursive=true'] : []),
      ...(generator.chance(2) ? ['stream=true'] : []),
      ...(since > 0 ? [`waitIndex=${since}`] : []),
    ]
    const path = `/v2/keys${where}?${query.join('&')}`
    this.#waits.push(await Promise.all(this.#sides.map((side) => openWait(side, path))))
  }

  /** Asserts that the long polls received the same events on both servers, and ended the same way. */
  async #compareWaits(): Promise<void> {
    for (const waits of this.#waits) {
      const states = (): string[] =>
        waits.map(({ told, wait }) => JSON.stringify({ told: told(), isEnded: wait.isEnded }))
      await eventually('the same events', WAIT_MS, () => {
        const [first, second] = states()
        return Promise.resolve(first === second || undefined)
      }).catch(() => {
        const [first, second] = waits.map(({ told, wait }) => ({ told: told(), isEnded: wait.isEnded }))
        assert.deepEqual(first, second, `${this.#where}: ${waits[0]?.wait.path}`)
      })
    }
    const [open, ended] = [false, true].map((end) =>
      this.#waits.filter(([first]) => first?.wait.isEnded === end),
    )
    // Some stay open, so that long polls start and end at different times.
    const kept = open!.slice(0, WAITS_OPEN / 2)
    for (const waits of [...ended!, ...open!.slice(WAITS_OPEN / 2)])
      for (const { wait } of waits) wait.close()
    this.#waits = kept
  }

  /** Creates nodes that live for a second, and waits until both servers have removed them. */
  async #letLivesEnd(): Promise<void> {
    let beganMs = performance.now()
    // Hidden nodes do not show in the tree, so their end could not be seen.
    for (let i = 0; i < SHORT_ROUND; i++) {
      // No node may expire between compared requests, because the servers would not remove it simultaneously.
      if (performance.now() - beganMs > SHORT_LIVES_MS) {
        await this.#untilLivesEnded()
        beganMs = performance.now()
      }
      const path = `/v2/keys${this.#generator.keyPath({ hidden: false })}`
      const query = this.#generator.pick([
        'ttl=1',
        'ttl=1&dir=true',
        'ttl=1&value=x',
        'ttl=1&prevExist=true',
        'value=y',
      ])
      await this.#compare({ method: 'PUT', path: `${path}?${query}` })
    }
    await this.#untilLivesEnded()
  }

  async #untilLivesEnded(): Promise<void> {
    await eventually('all short lives to end', WAIT_MS, async () => {
      const trees = await Promise.all(
        this.#sides.map((side) => side.client.ask({ method: 'GET', path: '/v2/keys/?recursive=true' })),
      )
      return trees.every(({ body }) => !/"ttl":-?\d\b|"expiration":"[^"]*"(?!,"ttl")/.test(body)) || undefined
    })
  }

  async #compareStats(): Promise<void> {
    const texts = await Promise.all(
      this.#sides.map(async ({ client }) => {
        await client.ask({ method: 'GET', path: '/health' }) // it is counted, too
        return (await client.ask({ method: 'GET', path: '/v2/stats/store' })).body
      }),
    )
    // Each server decides when it drops an abandoned request.
    const [first, second] = texts.map((text) => text.replace(/"watchers":\d+/, '"watchers":...'))
    assert.equal(
      first,
      second,
      `${this.#where}: the statistics of ${this.#sides.map(({ title }) => title).join(' and ')}`,
    )
  }
}

const real = realServer()
for (const [i, seed] of tried.entries()) {
  const length = Math.ceil(operations / tried.length)
  void test(
    `v2: ${length} random requests get the answers and events of real etcd, seed ${seed}`,
    { skip: skipWithout(real, 'real etcd'), ...tier('long', i >= 1) },
    async (t) => {
      const sides = await Promise.all([ourServer(), real!].map((program) => startSide(t, program)))
      await underSeed(seed, () => new Comparison(sides, seed).run(length))
    },
  )
}
