// The rules of `update` with a schema, over random schemas, values and edits. The oracle makes the same edit to the stored JSON.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Etcd, type StandardSchema, json } from '@etcd-ts/client'
import { SeededRandom, ServerProcess, freeAfter, seeds } from '@etcd-ts/testkit'
import { type } from 'arktype'
import * as v from 'valibot'
import { z } from 'zod'

const LEAVES = ['number', 'ms', 'trimmed', 'parsed', 'date'] as const
type Shape = (typeof LEAVES)[number] | { list: Shape; isSorted: boolean } | { fields: Record<string, Shape> }
type Item = Record<string, unknown>

const toMs = (seconds: number) => seconds * 1000
const toDate = (ms: number) => new Date(ms)
const byId = (items: unknown[]) => (items as Item[]).toSorted((a, b) => Number(a['id']) - Number(b['id']))
const same = (items: unknown[]) => items

const libraries = {
  Zod: {
    number: z.number(),
    ms: z.number().transform(toMs),
    trimmed: z.string().trim(),
    parsed: z.string().transform(Number),
    date: z.number().transform(toDate),
    list: (of: z.ZodType, order: typeof same) => z.array(of).transform(order),
    object: (fields: object) => z.object({ ...fields, tries: z.number().default(3) }),
  },
  Valibot: {
    number: v.number(),
    ms: v.pipe(v.number(), v.transform(toMs)),
    trimmed: v.pipe(v.string(), v.trim()),
    parsed: v.pipe(v.string(), v.transform(Number)),
    date: v.pipe(v.number(), v.transform(toDate)),
    list: (of: v.GenericSchema, order: typeof same) => v.pipe(v.array(of), v.transform(order)),
    object: (fields: object) => v.object({ ...fields, tries: v.optional(v.number(), 3) }),
  },
  ArkType: {
    number: type('number'),
    ms: type('number').pipe(toMs),
    trimmed: type('string.trim'),
    parsed: type('string').pipe((text) => Number(text)),
    date: type('number').pipe(toDate),
    list: (of: typeof type.unknown, order: typeof same) => of.array().pipe(order),
    object: (fields: object) => type({ ...fields, '+': 'delete', tries: 'number = 3' }),
  },
}

const mapFields = <To>(fields: Record<string, Shape>, to: (shape: Shape, name: string) => To) =>
  Object.fromEntries(Object.entries(fields).map(([name, shape]) => [name, to(shape, name)]))

function schemaOf(
  library: (typeof libraries)[keyof typeof libraries],
  shape: Shape,
): StandardSchema<unknown, unknown> {
  if (typeof shape === 'string') return library[shape]
  if ('list' in shape)
    return library.list(schemaOf(library, shape.list) as never, shape.isSorted ? byId : same)
  return library.object(mapFields(shape.fields, (field) => schemaOf(library, field)))
}

function randomShape(random: SeededRandom, depth: number): Shape {
  if (depth === 0 || (depth < 3 && random.below(3) === 0)) return LEAVES[random.below(LEAVES.length)]!
  const inner = randomShape(random, depth - 1)
  const object = { fields: { id: 'number', a: inner, b: inner, c: randomShape(random, depth - 1) } } as const
  return [object, { list: inner, isSorted: false }, { list: object, isSorted: random.below(2) === 0 }][
    random.below(3)
  ]!
}

function randomValue(random: SeededRandom, shape: Shape, isStored: boolean): unknown {
  const n = random.below(1e9)
  if (typeof shape === 'string') return shape === 'trimmed' || shape === 'parsed' ? ` ${n}` : n
  if ('list' in shape) return Array.from({ length: n % 4 }, () => randomValue(random, shape.list, isStored))
  return {
    ...mapFields(shape.fields, (field) => randomValue(random, field, isStored)),
    ...(isStored && n % 3 > 0 && { newer: n }),
  }
}

function edit(random: SeededRandom, shape: Shape, value: unknown, isRoot = false): unknown {
  const kind = random.below(8)
  if (kind < 2) return value
  if (typeof shape === 'string' || (kind === 2 && !isRoot)) return randomValue(random, shape, false)
  if ('list' in shape) {
    const items = (shape.isSorted ? byId : same)(value as unknown[])
    // A new array has no identity but its place.
    const isNested = typeof shape.list === 'object' && 'list' in shape.list
    const edited = items
      .filter(() => isNested || random.below(4) > 0)
      .map((item) => edit(random, shape.list, item))
    return [...(kind === 3 && !isNested ? edited.reverse() : edited), randomValue(random, shape.list, false)]
  }
  const changed = mapFields(shape.fields, (field, name) => edit(random, field, (value as Item)[name]))
  const { a } = shape.fields
  if (kind === 3 && typeof a === 'object' && 'fields' in a)
    [changed['a'], changed['b']] = [changed['b'], changed['a']]
  return kind === 4 ? Object.assign(value!, changed) : { ...value!, ...changed }
}

void test('update changes the stored JSON as its function changes the value, for each seed', async (t) => {
  const etcd = new Etcd((await ServerProcess.start(t)).endpoint)
  freeAfter(t, () => etcd.close())
  const raw = etcd.at('', json())
  for (const seed of seeds({ local: 10, ci: 60 })) {
    const random = new SeededRandom(seed)
    const shape = randomShape(random, 3)
    const stored = randomValue(random, shape, true)
    const change = (value: unknown) => edit(new SeededRandom(~seed), shape, value, true)
    for (const [name, library] of Object.entries(libraries)) {
      await raw.put(name, stored)
      await etcd.at('', json(schemaOf(library, shape))).update(name, change)
      assert.deepEqual(
        { seed, name, value: (await raw.get(name)).value },
        { seed, name, value: change(structuredClone(stored)) },
      )
    }
  }
})
