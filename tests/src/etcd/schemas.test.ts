// What `put` accepts can be read back, and `update` changes only what its function changed.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Etcd, type StandardSchema, json } from '@etcd-ts/client'
import { ServerProcess, freeAfter } from '@etcd-ts/testkit'
import { type } from 'arktype'
import * as v from 'valibot'
import { z } from 'zod'

interface Job {
  name: string
  wait: number
  tries?: number | undefined
  steps: { n: number }[]
}

const toMs = (seconds: number): number => seconds * 1000
const libraries = {
  Zod: {
    date: z.date(),
    ms: z.number().transform(toMs),
    parsed: z.string().transform(Number),
    job: z.object({
      name: z.string().trim(),
      wait: z.number().transform(toMs),
      tries: z.number().default(3),
      steps: z.array(z.object({ n: z.number() })),
    }),
  },
  Valibot: {
    date: v.date(),
    ms: v.pipe(v.number(), v.transform(toMs)),
    parsed: v.pipe(v.string(), v.transform(Number)),
    job: v.object({
      name: v.pipe(v.string(), v.trim()),
      wait: v.pipe(v.number(), v.transform(toMs)),
      tries: v.optional(v.number(), 3),
      steps: v.array(v.object({ n: v.number() })),
    }),
  },
  ArkType: {
    date: type('Date'),
    ms: type('number').pipe(toMs),
    parsed: type('string.numeric.parse'),
    job: type({
      '+': 'delete',
      name: 'string.trim',
      wait: type('number').pipe(toMs),
      tries: 'number = 3',
      steps: type({ '+': 'delete', n: 'number' }).array(),
    }),
  },
}

const [a, b] = [
  { n: 1, newer: 'a' },
  { n: 2, newer: 'b' },
]
const stored = { name: 'x', wait: 5, steps: [a, b], newer: { deep: true } }
/** What the function changes, and what then changes in the store or the error. */
const changes: [(job: Job) => Partial<Job>, object][] = [
  [() => ({}), {}],
  [() => ({ name: 'y' }), { name: 'y' }],
  [() => ({ name: ' y ' }), { name: ' y ' }],
  [() => ({ tries: 4 }), { tries: 4 }],
  [({ wait }) => ({ wait: wait / 1000, name: 'y' }), { name: 'y' }],
  [({ steps }) => ({ steps: steps.toReversed() }), { steps: [b, a] }],
  [({ steps }) => ({ steps: steps.slice(1) }), { steps: [b] }],
  [({ steps }) => ({ steps: [{ n: 0 }, ...steps] }), { steps: [{ n: 0 }, a, b] }],
  [({ steps }) => ({ steps: steps.with(1, { ...steps[1], n: 9 }) }), { steps: [a, { ...b, n: 9 }] }],
  [({ steps }) => ({ steps: steps.with(1, { n: 9 }) }), { steps: [a, { n: 9 }] }],
  [({ steps }) => ({ steps: structuredClone(steps).reverse() }), { steps: [b, a] }],
  [({ steps }) => ({ steps: steps.map(({ n }) => ({ n: -n })) }), { steps: [{ n: -1 }, { n: -2 }] }],
  [({ wait }) => ({ wait: wait + 1000 }), { wait: 6000 }],
  [() => ({ name: 7 as never }), /name: /],
]

void test('json(schema)', async (t) => {
  const etcd = new Etcd((await ServerProcess.start(t)).endpoint)
  freeAfter(t, () => etcd.close())
  const raw = etcd.at('', json())
  const storeOf = <Value>(schema: StandardSchema<unknown, unknown>) =>
    etcd.at('', json(schema as StandardSchema<unknown, Value>))
  const check = async <Value>(
    schema: StandardSchema<unknown, unknown>,
    from: unknown,
    change: (value: Value) => unknown,
    to: unknown,
  ) => {
    await raw.put('k', from)
    const updating = storeOf<Value>(schema).update('k', (value) => change(value!))
    if (to instanceof RegExp)
      await assert.rejects(updating, { reason: 'invalidValue', outcome: 'failed', message: to })
    else await updating
    assert.deepEqual((await raw.get('k')).value, to instanceof RegExp ? from : to)
  }

  for (const [name, { date, ms, parsed, job }] of Object.entries(libraries)) {
    await t.test(name, async () => {
      await assert.rejects(storeOf(date).put('date', new Date()), /could not be read back.*coerce/)
      assert.equal(await etcd.exists('date'), false)
      await check(ms, 5, (same) => same, 5)
      await check<number>(ms, 5, (wait) => 2 * wait, 10_000)
      await check<number>(parsed, '5', (n) => String(n + 1), '6')
      for (const [change, to] of changes) {
        const expected = to instanceof RegExp ? to : { ...stored, ...to }
        await check<Job>(job, stored, (value) => ({ ...value, ...change(value) }), expected)
        await check<Job>(job, stored, (value) => Object.assign(value, change(value)), expected)
      }
    })
  }

  await t.test('the result alone is stored if what is kept would hide it', async () => {
    const url = z.string().nullish()
    const proxy = z
      .object({ proxy: url, old: url })
      .transform(({ proxy, old }) => ({ proxy: proxy ?? old ?? null }))
    await check(proxy, { old: 'a' }, () => ({ proxy: null }), { proxy: null })
    const versions = z.union([
      z.object({ version: z.literal(2), ms: z.number() }),
      z.object({ version: z.literal(1), s: z.number() }).transform(({ s }) => ({ version: 2, ms: toMs(s) })),
    ])
    await check<object>(versions, { version: 1, s: 5 }, (value) => ({ ...value, ms: 7 }), {
      version: 2,
      ms: 7,
    })
  })

  await t.test('unchanged parts keep their stored form when unknown fields have to go', async () => {
    const mode = z.union([z.object({ is: z.literal('a') }), z.strictObject({ is: z.literal('b') })])
    await check<{ mode: object }>(
      z.object({ wait: libraries.Zod.ms, mode }),
      { wait: 5, mode: { is: 'a', newer: 1 } },
      (value) => ({ ...value, mode: { ...value.mode, is: 'b' } }),
      { wait: 5, mode: { is: 'b' } },
    )
  })

  await t.test('elements that read the same keep their own stored forms', async () => {
    const roles = z.array(z.enum(['user', 'other']).catch('other'))
    await check<string[]>(roles, ['admin', 'guest'], (all) => ['user', ...all], ['user', 'admin', 'guest'])
    await etcd.put('k', '[9007199254740993,9007199254740992]')
    await storeOf<number[]>(z.array(z.number())).update('k', (ids) => [...ids!, 1])
    assert.equal((await etcd.get('k')).value, '[9007199254740993,9007199254740992,1]')
  })

  await t.test('an ordinary update runs the schema only a few times', async () => {
    let runs = 0
    const counted = z.number().refine(() => ++runs)
    await check(counted, 1, () => 2, 2)
    assert.ok(runs <= 9, `${runs} runs`)
  })

  await t.test('a random default is stored once the function has seen it', async () => {
    await raw.put('k', [{ newer: 1 }])
    let seen: object[] = []
    await storeOf<object[]>(z.array(z.object({ id: z.number().default(Math.random) }))).update('k', (all) => [
      ...(seen = all!),
      {},
    ])
    // This also shows that the symbols are gone.
    assert.deepEqual((await raw.get('k')).value, [{ ...seen[0], newer: 1 }, {}])
  })

  await t.test('an invalid result is not stored as null', async () => {
    await check(z.number().nullable(), 1, () => NaN, /NaN/)
    await check(z.object({ at: z.coerce.date() }), { at: 1 }, () => ({ at: new Date(NaN) }), /at: /)
  })

  await t.test('schemas that return instances, or make up a field on each read', async () => {
    const shape = z.object({ name: z.string(), wait: z.number() })
    class Timer {
      name: string
      wait: number
      constructor({ name, wait }: z.infer<typeof shape>) {
        this.name = name
        this.wait = toMs(wait)
      }
    }
    let reads = 0
    for (const schema of [
      shape.transform((job) => new Timer(job)),
      shape.transform((job) => ({ ...job, wait: toMs(job.wait), reads: reads++ })),
    ]) {
      await check<Timer>(schema, stored, (job) => Object.assign(job, { wait: 6 }), { ...stored, wait: 6 })
      await raw.put('k', stored)
      await storeOf<Timer>(schema).update('k', (job) => Object.assign(job!, { name: 'y' }))
      const { value } = await raw.get('k')
      assert.deepEqual({ ...(value as object), reads }, { ...stored, name: 'y', reads })
    }
  })

  await t.test('elements that cannot be told apart keep their unknown fields', async () => {
    const steps = z.array(z.object({ n: z.number() }))
    const rest = (all: unknown[]) => all.slice(1)
    await check(steps, [a, { ...b, n: a.n }], rest, [{ ...b, n: a.n }])
    await check(steps, [b, a, { n: a.n }], rest, [a, { n: a.n }])
    await check(z.array(z.object({ n: z.coerce.bigint() })), [a, b], rest, [b])
    await check(steps, [a, a], rest, [a])
    await check<unknown[]>(steps, [a, { ...b, n: a.n }], (all) => rest(structuredClone(all)), [{ n: 1 }])
    await check<object[]>(
      z.array(steps.element.readonly()).readonly(),
      [a, b],
      ([, last]) => [{ ...last, n: 3 }],
      [{ ...b, n: 3 }],
    )
    await check(
      steps.transform((all) => all.slice(-2)),
      [{ n: 1 }, { n: 2 }, { n: 3 }],
      rest,
      [{ n: 3 }],
    )
  })

  await t.test('schemas that coerce, sort or rename, and removed fields', async () => {
    const day = z.object({ at: z.coerce.date(), note: z.string().optional() })
    await check<{ at: Date }>(day, { at: '2020-01-01', note: 'x' }, ({ at }) => ({ at }), {
      at: '2020-01-01',
    })
    await check(day, { at: 1 }, () => ({ at: new Date(0) }), { at: '1970-01-01T00:00:00.000Z' })
    const sorted = z.array(z.string()).transform((names) => names.toSorted())
    await check<string[]>(sorted, ['b', 'a'], (names) => names.slice(1), ['b'])
    const reversed = z.array(z.object({ n: z.number() })).transform((all) => all.toReversed())
    await check<object[]>(reversed, [a, b], ([last]) => [{ ...last, n: 3 }], [{ ...b, n: 3 }])
    const renamed = z.object({ user_id: z.number() }).transform(({ user_id }) => ({ id: user_id }))
    await check<{ id: number }>(renamed, { user_id: 1 }, ({ id }) => ({ user_id: id + 1 }), { user_id: 2 })
    await check(renamed, { user_id: 1 }, () => ({ id: 2 }), /user_id/)
    for (const id of [2n ** 53n + 1n, 2n ** 128n]) {
      await etcd.put('k', `{"at":1,"id":${id}}`)
      await storeOf<object>(day).update('k', (value) => ({ ...value, note: '"1.0' }))
      assert.equal((await etcd.get('k')).value, `{"at":1,"id":${id},"note":"\\"1.0"}`)
    }
  })
})
