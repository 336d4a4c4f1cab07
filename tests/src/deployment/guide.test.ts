import assert from 'node:assert/strict'
import { readFileSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { eventually, findProgram, repositoryRoot, skipWithout, tier } from '@etcd-ts/testkit'
import { Guide, type Step, agrees } from './guide-transcripts.ts'
import { GuideWorld, type Shell } from './guide-world.ts'

// Runs the commands of the guides, and compares their output with the transcripts. The cluster is the one that the
// guide starts, on free ports; "How to read the transcripts" lists what may differ. ETCD_TS_REWRITE=1 writes the
// actual output into the guides, to be reviewed as a diff.

const WAIT_MS = 120_000
const CONTROL_C = '^C'

const pathOf = (file: string): string => join(repositoryRoot, file)
const pageOf = (name: string): { name: string; english: Guide; chinese: Guide } => ({
  name,
  english: new Guide(pathOf(`docs/tutorial/${name}.en.md`)),
  chinese: new Guide(pathOf(`docs/tutorial/${name}.zh-CN.md`)),
})
const [main, v2] = [pageOf('guide'), pageOf('v2')]
const pages = [main, v2]
const rewrites = process.env['ETCD_TS_REWRITE'] === '1'

void describe('guides', () => {
  void test('both languages have the same chapters, steps, outputs and programs', () => {
    const essenceOf = ({ text, steps, excerpts }: Guide): unknown => ({
      headings: text.match(/^#+(?= )/gm),
      steps: steps.map(({ terminal, command, output }) => ({ terminal, command, output })),
      excerpts: excerpts.map((excerpt) => ({ file: excerpt.file, text: excerpt.text })),
    })
    for (const { english, chinese } of pages) assert.deepEqual(essenceOf(chinese), essenceOf(english))
  })

  void test('what they show of a program is in it, and what they run is there', () => {
    const { scripts } = JSON.parse(readFileSync(pathOf('package.json'), 'utf8')) as { scripts: object }
    for (const guide of pages.flatMap(({ english, chinese }) => [english, chinese])) {
      for (const { file, text, line } of guide.excerpts)
        assert.ok(readFileSync(pathOf(file), 'utf8').includes(text), `${guide.path}:${line}: not in ${file}`)
      for (const [, name] of guide.text.matchAll(/\bnpm run (\w+)/g))
        assert.ok(Object.hasOwn(scripts, name!), name)
    }
  })

  void test('an output that is not as shown is noticed', () => {
    const member = '91bc3c398fb3c146'
    const isSame = (expected: string, actual: string): boolean =>
      agrees(expected.split('\n'), actual.split('\n'), (text) => text === member)
    const moment = (second: number): string => `"expiration":"2026-01-31T10:00:0${second}.5Z"`
    for (const [expected, actual] of [
      ['hello', 'hello'],
      ['...', 'one\ntwo'],
      ['one\n...\nfour', 'one\ntwo\nthree\nfour'],
      [`${moment(1)},"ttl":60`, `${moment(2)},"ttl":59`],
      ['lease 694d7b9e0a0b0c0d', 'lease 694d7b9e0a0b0c0e'],
    ] as const) {
      assert.ok(isSame(expected, actual), expected)
    }
    for (const [expected, actual] of [
      ['hello', 'hallo'],
      ['hello', 'hello\nhello'],
      ['hello\nhello', 'hello'],
      ['one\n...\nfour', 'one\ntwo\nthree'],
      ['"ttl":60', '"ttl":61'],
      ['"ttl":60', '"ttl":40'],
      ['"modifiedIndex":8', '"modifiedIndex":9'],
      [member, member.replace('9', '8')],
    ] as const) {
      assert.ok(!isSame(expected, actual), expected)
    }
  })

  void test('they run every example', () => {
    const examples = ['examples', 'examples/v2'].flatMap((folder) =>
      readdirSync(pathOf(folder)).map((name) => `${folder}/${name}`),
    )
    const programs = examples.filter((path) => path.endsWith('.mjs') && path !== 'examples/v2/keys.mjs')
    const ran = pages
      .flatMap(({ english }) => english.steps)
      .flatMap(({ command }) => /^node (\S+)$/.exec(command)?.[1] ?? [])
    assert.deepEqual(ran.toSorted(), programs.toSorted())
  })

  const skip = rewrites
    ? false
    : (skipWithout(findProgram('curl') && findProgram('bash'), 'curl or bash') ?? false)
  for (const { name, english, chinese } of pages)
    void test(
      `every step of ${name} does what it shows`,
      { skip, ...tier('long', english === v2.english && !rewrites) },
      async (t) => {
        const world = await GuideWorld.create(t)
        const replay = new Replay(world)
        if (english === v2.english)
          await replay.prepareSecond(english.steps.filter(({ block }) => block === 0))
        const outputs = await replay.run(english.steps)
        if (rewrites) {
          for (const guide of [english, chinese]) {
            guide.rewrite(
              new Map(
                [...outputs].map(([step, output]) => [guide.steps[english.steps.indexOf(step)]!, output]),
              ),
            )
          }
        }
        const failures = [...outputs].map(([{ line, command, output: expected }, output]) =>
          [`${english.path}:${line}: ${command}`, '--- expected', ...expected, '--- actual', ...output].join(
            '\n',
          ),
        )
        assert.equal(failures.length, 0, failures.join('\n\n'))
      },
    )
})

class Replay {
  readonly #world: GuideWorld
  readonly #first: Shell
  readonly #second: Shell
  /** The command that is running in the second terminal. */
  #open: Step | undefined
  readonly #differing = new Map<Step, readonly string[]>()

  constructor(world: GuideWorld) {
    this.#world = world
    this.#first = world.openShell()
    this.#second = world.openShell()
  }

  /** Runs the steps that a page asks for in both terminals. */
  async prepareSecond(steps: readonly Step[]): Promise<void> {
    for (const { command } of steps) await this.#second.run(this.#world.command(command))
  }

  /** @returns the outputs that are not as shown */
  async run(steps: readonly Step[]): Promise<ReadonlyMap<Step, readonly string[]>> {
    await this.#world.startMembers(
      main.english.steps.filter(({ terminal }) => terminal === 'member').map(({ command }) => command),
    )
    for (const step of steps) {
      if (step.before?.action === 'stop') await this.#world.stopMember(step.before.member)
      if (step.before?.action === 'start') await this.#world.restartMember(step.before.member)
      // The command in the second terminal reacts to the next block in the first.
      if (this.#open !== undefined && step.block > this.#open.block + 1) await this.#closeSecond()
      if (step.terminal === 'second') await this.#openSecond(step)
      if (step.terminal === 'first')
        this.#compare(step, await this.#first.run(this.#world.command(step.command)))
    }
    await this.#closeSecond()
    return this.#differing
  }

  /** Starts a command, and waits until it has exited or is watching. */
  async #openSecond(step: Step): Promise<void> {
    await this.#closeSecond()
    const before = await this.#world.watcherCount()
    this.#second.start(this.#world.command(step.command))
    this.#open = step
    await eventually(`${step.command} to watch`, WAIT_MS, async () => {
      return !this.#second.isBusy || (await this.#world.watcherCount()) > before || undefined
    })
  }

  async #closeSecond(): Promise<void> {
    const step = this.#open
    if (step === undefined) return
    this.#open = undefined
    if (step.output.at(-1) !== CONTROL_C) return this.#compare(step, await this.#second.ended())
    const expected = { ...step, output: step.output.slice(0, -1) }
    await eventually('all to be printed', rewrites ? 3_000 : WAIT_MS, () =>
      Promise.resolve(this.#isAsShown(expected, this.#second.output) || undefined),
    ).catch(() => undefined)
    this.#second.interrupt()
    this.#compare(step, `${(await this.#second.ended()).replace(/\n?$/, '\n')}${CONTROL_C}\n`)
  }

  #compare(step: Step, text: string): void {
    if (!this.#isAsShown(step, text)) this.#differing.set(step, this.#world.output(text))
  }

  #isAsShown(step: Step, text: string): boolean {
    return agrees(step.output, this.#world.output(text), this.#world.isGuideId)
  }
}
