import { test } from 'node:test'
import { type Codec, json, type StandardSchema, text } from './codecs.ts'
import type { Entry, Missing } from './entry.ts'
import { Etcd, type EtcdOptions } from './etcd.ts'
import { everything, prefix } from './keys.ts'
import type { Lock } from './lock.ts'
import type { Store } from './store.ts'
import type { Condition, Step, Txn, TxnResult } from './txn/txn-types.ts'

// Compile-time checks of the public types. Nothing here runs.

type Equal<One, Other> =
  (<Type>() => Type extends One ? 1 : 2) extends <Type>() => Type extends Other ? 1 : 2 ? true : false
/** Compiles when the type of a value is exactly `Expected`. */
declare function is<Expected>(): <Actual>(
  value: Actual,
  ...differs: Equal<Actual, Expected> extends true ? [] : [never]
) => void

async function entries(etcd: Etcd): Promise<void> {
  const entry = await etcd.get('a')
  is<Entry | Missing>()(entry)
  is<string | undefined>()(entry.value)
  is<number>()(entry.revision)
  if (entry.value === undefined) is<Missing>()(entry)
  else is<Entry>()(entry)

  const put = await etcd.put('a', 'b')
  // @ts-expect-error: what was there before has to be asked for
  void put.previous
  is<Entry | Missing>()((await etcd.put('a', Uint8Array.of(1), { previous: true })).previous)
  is<readonly Entry[]>()((await etcd.deleteAll(everything, { previous: true })).previous)
  // @ts-expect-error: a number is no text
  void etcd.put('a', 1)
}

async function manyKeys(etcd: Etcd): Promise<void> {
  is<Entry[]>()(await etcd.list(prefix('a')).all())
  is<Entry<undefined>[]>()(await etcd.list(prefix('a'), { keysOnly: true }).all())
  // @ts-expect-error: a string is one key
  void etcd.list('a')
  // @ts-expect-error: nobody deletes everything by forgetting an argument
  void etcd.deleteAll()
}

interface User {
  readonly name: string
}

async function codecs(etcd: Etcd, schema: StandardSchema<{ born: string }, { born: Date }>): Promise<void> {
  const users = etcd.at('/users/', json<User>())
  is<User | undefined>()((await users.get('ada')).value)
  await users.update('ada', (user) => ({ name: `${user?.name}!` }))
  // @ts-expect-error: not a user
  void users.put('ada', { nom: 'Ada' })
  is<Codec<{ born: Date }, { born: string }>>()(json(schema))
  const births = etcd.at('/births/', json(schema))
  await births.put('ada', { born: '1815-12-10' })
  is<{ born: Date } | undefined>()((await births.get('ada')).value)
  is<string | undefined>()((await users.at('names/', text).get('ada')).value)
}

async function watches(etcd: Etcd): Promise<void> {
  for await (const { events } of etcd.at('/ports/', json<number>()).watch()) {
    for (const event of events) {
      if (event.type === 'put') is<number>()(event.value)
      else is<undefined>()(event.value)
      is<number | undefined>()(event.previous?.value)
    }
  }
}

async function transactions(etcd: Etcd): Promise<void> {
  const answer = await etcd.txn({
    if: [{ key: 'a', exists: true }],
    do: [{ get: 'a' }, { put: 'b', value: 'c', previous: true }],
    else: [{ list: everything }],
  })
  if (answer.succeeded) {
    is<Entry | Missing>()(answer.results[0])
    is<Entry | Missing>()(answer.results[1].previous)
  } else {
    is<readonly Entry[]>()(answer.results[0])
  }
  const always = await etcd.txn({ do: [{ get: 'a' }] })
  is<true>()(always.succeeded)
  // @ts-expect-error: there is one step
  always.results[1] satisfies unknown
  // @ts-expect-error: no such step
  void etcd.txn({ do: [{ fetch: 'a' }] })
}

async function mistakes(etcd: Etcd, lock: Lock): Promise<void> {
  const put = { put: 'a', value: 'b' }
  // @ts-expect-error: do
  void etcd.txn({ if: [{ key: 'a', exists: true }], then: [put] }) // oxlint-disable-line unicorn/no-thenable
  // @ts-expect-error: if
  void etcd.txn({ compare: [{ key: 'a', exists: true }], do: [put] })
  // @ts-expect-error: any other word
  void etcd.txn({ do: [put], otherwise: [put] })
  // @ts-expect-error: revision
  void etcd.txn({ if: [{ key: 'a', exists: true, modRevision: 1 }] })
  // @ts-expect-error: below a condition
  void etcd.txn({ if: [{ key: 'a', not: { value: 'b', rev: 1 } }] })
  // @ts-expect-error: two conditions in one
  void etcd.txn({ if: [{ holding: lock, key: 'a', exists: true }] })
  // @ts-expect-error: lease
  void etcd.txn({ do: [{ put: 'a', value: 'b', ttl: 5 }] })
  // @ts-expect-error: the option of another step
  void etcd.txn({ do: [{ put: 'a', value: 'b', revision: 5 }] })
  // @ts-expect-error: two verbs
  void etcd.txn({ do: [{ get: 'a', delete: 'a' }] })
  // @ts-expect-error: in a nested transaction
  void etcd.txn({ else: [{ txn: { do: [{ get: 'a', prefix: true }] } }] })
  // @ts-expect-error: not an array
  void etcd.txn({ do: put })
  const prepared = { do: [put], failure: [put] }
  // @ts-expect-error: the common foreign words are found in a variable too
  void etcd.txn(prepared)
  const facts = { version: 1, modRevision: 1 }
  // @ts-expect-error: and below a condition
  void etcd.txn({ if: [{ key: 'a', below: facts }] })
  // @ts-expect-error: and in conditions that a function builds
  void (['a'].map((key) => ({ key, modRevision: 1 })) satisfies Condition<string>[])
  // @ts-expect-error: and in such steps
  void (['a'].map((key) => ({ put: key, value: 'b', ttl: 5 })) satisfies Step<string>[])
  // @ts-expect-error: in the options
  void etcd.txn({ do: [put] }, { timeout: 5 })
}

function settings<Options extends EtcdOptions>(options: Options): void {
  // @ts-expect-error: endpoints
  void new Etcd({ hosts: 'a' })
  const foreign = { hosts: 'a', timeoutMs: 5 }
  // @ts-expect-error: in a variable too
  void new Etcd(foreign)
  const both = { ...foreign, endpoints: 'a' }
  void [new Etcd(both), new Etcd(options), new Etcd({})]
}

async function preparedTransactions<Value, Request extends Txn<Value>>(
  store: Store<Value, Value>,
  lock: Lock,
  request: Request,
  steps: Step<Value>[],
  entry: Entry<Value>,
): Promise<void> {
  is<TxnResult<Value, Request>>()(await store.txn(request))
  await store.txn<Txn<Value>>({ do: steps })
  await store.txn({ if: [entry, { ...entry }, { key: 'a', not: entry }], do: [...steps, { txn: request }] })
  await store.txn({ do: [{ ...entry, put: 'copy' }] })
  const mixed = [{ get: 'a' }, { put: 'b', value: entry.value }]
  await store.txn({ do: mixed, else: ['a'].map((key) => ({ delete: key })) })
  const fenced = await store.txn(
    { holding: lock, do: [{ txn: { do: [{ count: everything }] } }] },
    { holding: lock },
  )
  is<true>()(fenced.succeeded)
  is<number>()(fenced.results[0].results[0])
}

void test('the types of the public client are precise', () => {
  void [entries, manyKeys, codecs, watches, transactions, mistakes, settings, preparedTransactions]
})
