import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runInNewContext } from 'node:vm'
import { Client } from '../core/client.ts'
import { json } from '../etcd/codecs.ts'
import { missing } from '../etcd/entry.ts'
import { Etcd } from '../etcd/etcd.ts'
import { everything, prefix } from '../etcd/keys.ts'

// On a closed client, a call that gets past the checks rejects with `closed`, and nothing can be sent.
const client = Client.create({ endpoints: ['localhost:2379'] })
const etcd = new Etcd(client)
await etcd.close()

/** As untyped JavaScript may pass it. */
const js = (value: unknown): never => value as never
const txn = (request: unknown) => () => etcd.txn(js(request))
const step = (step: unknown) => txn({ do: [step] })
const condition = (condition: unknown) => txn({ if: [condition] })
const put = { put: 'a', value: 'b' }
const { signal } = new AbortController()
const lock = { claim: { key: Uint8Array.of(1), created: 1 } }

const rejected: readonly (readonly [call: () => Promise<unknown>, message: string])[] = [
  // oxlint-disable-next-line unicorn/no-thenable
  [txn({ then: [put] }), 'unknown "then" in a transaction; did you mean "do"?'],
  [txn({ compare: [], do: [put] }), 'unknown "compare" in a transaction; did you mean "if"?'],
  [txn({ do: [put], timeoutMs: 5 }), 'pass signal and timeoutMs in the last argument'],
  [txn({ do: [put], xyz: 1 }), 'expected one of if, do, else, holding'],
  [txn({ do: put }), '"do" in a transaction must be an array, not an object'],
  [txn([put]), 'a transaction must be an object, not an array'],
  [txn({ holding: Promise.resolve(lock) }), 'not a promise (is an await missing?)'],
  [condition({ key: 'a', exists: true, modRevision: 1 }), 'did you mean "revision"?'],
  [condition({ key: 'a', exists: 'false' }), '"exists" in a condition must be true or false, not "false"'],
  [condition({ key: 'a', above: { create_revision: 1 } }), 'in "above"; did you mean "created"?'],
  [condition({ key: 'a', exists: true, below: 5 }), '"below" must be an object, not 5'],
  [condition({ key: 'a', target: 'Mod' }), 'write a condition as'],
  [condition({ holding: lock, key: 'a', exists: true }), 'unknown "key" in a holding condition'],
  [condition({ holding: undefined }), '"holding" in a condition must be a lock'],
  [step({ ...put, ttl: 5 }), 'unknown "ttl" in a put step; grant a lease with etcd.lease(ttl)'],
  [step({ ...put, delete: 'c' }), 'a step cannot have both "put" and "delete"'],
  [step({ del: 'a' }), 'did you mean "delete"?'],
  [step({}), 'a step must have one of get, list, count, put, delete or txn'],
  [step(false), 'a step must be an object, not false'],
  [step({ txn: { else: [{ delete: 'a', prevKv: true }] } }), 'did you mean "previous"?'],
  [step({ list: everything, sort: 'mod' }), 'must be one of "key", "value", "created"'],
  [() => etcd.txn({ do: [put] }, js({ ttl: 5 })), 'unknown "ttl" in the options of txn'],
  [() => etcd.get('a', js({ prefix: true })), 'pass prefix(key) in place of the key'],
  [() => etcd.get('a', js({ rev: 1 })), 'did you mean "revision"?'],
  [() => etcd.get('a', js({ serialisable: true })), 'did you mean "serializable"?'],
  [() => etcd.get('a', { timeoutMs: NaN }), '"timeoutMs" in the options of get must be a number, not NaN'],
  [() => etcd.get('a', js(new AbortController().signal)), 'not an AbortSignal (write { signal })'],
  [() => etcd.get('a', js({ signal: new AbortController() })), 'must be an AbortSignal'],
  [() => etcd.put('a', 'b', js(60)), 'the options of put must be an object, not 60'],
  [() => etcd.put('a', 'b', js({ revision: 1 })), 'did you mean "ifRevision"?'],
  [() => etcd.put('a', 'b', js({ leas: 1n })), 'did you mean "lease"?'],
  [() => etcd.put('a', 'b', js(runInNewContext('({ TTL: 5 })'))), 'did you mean "ttl"?'],
  [() => etcd.update('a', () => 'b', js({ ttl: 5 })), 'unknown "ttl" in the options of update'],
  [() => etcd.deleteAll(everything, js({ limit: 5 })), 'unknown "limit" in the options of deleteAll'],
  [() => etcd.deleteAll(everything, js({ signal, limit: 5 })), 'unknown "limit" in the options'],
  [() => etcd.put('a', 'b', js({ signal, prevKv: true })), 'unknown "prevKv" in the options of put'],
  [() => etcd.put('a', 'b', js({ lease: { id: undefined } })), 'must be a lease or its ID'],
  [() => etcd.get('a', js({ version: 3 })), 'unknown "version" in the options of get'],
  [step({ ...put, revision: 3 }), 'unknown "revision" in a put step'],
  [
    () => etcd.transact((tx) => Reflect.apply(tx.list.bind(tx), tx, [everything, { limit: 1 }])),
    'list in a transaction; it has none',
  ],
  [
    () => etcd.roles.grant('a', js({ keys: 'a', access: 'read', prefix: true })),
    'unknown "prefix" in a permission',
  ],
  [() => etcd.deleteAll(js({ from: prefix('a').from, upTo: 'b' })), 'unknown "upTo" in a range'],
  [() => etcd.deleteAll(js({ from: prefix('a').from, end: 'b' })), 'did you mean "to"?'],
  [() => etcd.deleteAll(js({ from: 'a', to: 'b' })), '(use prefix() or range()) must be a Uint8Array'],
  [() => etcd.lease(js({ ttl: 5 })), 'the TTL of a lease must be a number, not an object'],
  [() => etcd.revoke(js(5)), 'the lease must be a lease or its ID as a bigint, not 5'],
  [() => etcd.setAuthentication(js(undefined)), 'must be true or false, not undefined'],
  [() => etcd.members.add('a', js({ isLearner: true })), 'did you mean "learner"?'],
  [() => etcd.members.remove(js('8e9e05c52164694d')), 'a member ID must be a bigint'],
  [() => etcd.users.add('a', js({ password: 'b' })), 'the password must be a string, not an object'],
  [() => etcd.roles.grant('a', js({ keys: 'a', access: 'rw' })), 'must be one of "read", "write"'],
  [() => etcd.roles.grant('a', js({ keys: 'a' })), 'a permission needs "access"'],
  [() => etcd.maintenance.disarm(js({ memberId: 1n, type: 'NOSPACE' })), 'must be one of "noSpace"'],
  [() => client.kv.txn(js({ compares: [] })), 'in etcdserverpb.TxnRequest; did you mean "compare"?'],
  [
    () => client.kv.txn(js({ compare: [{ modRevision: 1n }] })),
    "targetUnion: { case: 'modRevision', value }",
  ],
  [() => client.kv.txn(js({ success: [{ request: { case: 'put' } }] })), 'case is one of requestRange'],
  [() => client.kv.range(js({ range_end: 'a' })), 'did you mean "rangeEnd"?'],
  [() => client.lease.grant(js({ ttl: 5n })), 'did you mean "TTL"?'],
  [() => client.kv.range({}, js({ timeout: 5 })), 'in the options of a call; did you mean "timeoutMs"?'],
]
for (const [call, message] of rejected)
  void test(`rejects: ${message}`, () => assert.rejects(call(), isTypeError(message)))

const thrown: readonly (readonly [call: () => unknown, message: string])[] = [
  [() => etcd.watch('a', js({ startRevision: 1 })), 'did you mean "from"?'],
  [() => etcd.watch('a', js({ only: 'PUT' })), 'must be one of "put", "delete", not "PUT"'],
  [() => etcd.list(everything, js({ sortOrder: 'Descend' })), 'did you mean "reverse"?'],
  [() => client.watch(js({ start_revision: 1n })), 'did you mean "startRevision"?'],
  [() => etcd.at('a', js(json)), 'must be a codec such as text, bytes or json(), not a function'],
  [() => new Etcd(js({ hosts: 'db1' })), 'did you mean "endpoints"?'],
  [() => new Etcd(js({ address: 'db1' })), 'unknown "address"'],
  [() => Reflect.construct(Etcd, ['db1', { timeoutMs: 5 }]), 'Etcd takes one argument'],
  [() => new Etcd(js({ credentials: { username: 'a', pass: 'b' } })), 'did you mean "password"?'],
  [() => new Etcd(js({ tls: { rejectUnauthorized: false } })), 'did you mean "skipVerify"?'],
  [() => new Etcd(js({ tls: { crl: 'a' } })), 'unknown "crl" in tls'],
  [() => new Etcd(js(2379)), "the client's options must be an object, not 2379"],
  [() => new Etcd(js({ auth: { username: 'a', password: 'b' } })), 'did you mean "credentials"?'],
  [() => new Etcd(js({ credentials: { rootCertificate: 'a' } })), 'certificates belong in tls'],
  [() => new Etcd(js({ tls: { certChain: 'a' } })), 'unknown "certChain" in tls; did you mean "cert"?'],
  [() => new Etcd(js({ keepalive: { interval: 5 } })), 'did you mean "intervalMs"?'],
]
for (const [call, message] of thrown)
  void test(`throws: ${message}`, () => assert.throws(call, isTypeError(message)))

class Job {
  readonly name = 'nightly'
  readonly signal = new AbortController().signal
}
const entry = { ...missing('a'), value: 'b' }

const accepted: Readonly<Record<string, () => Promise<unknown>>> = {
  'an instance of a class, for its signal': () => etcd.put('a', 'b', new Job()),
  "a lock's options in a read": () => etcd.get('a', js({ ttl: 5, timeoutMs: 5 })),
  "a read's options in a write": () => etcd.delete('a', js({ serializable: true })),
  'an unknown word that is undefined': () => etcd.get('a', js({ prefix: undefined })),
  'a number from an environment variable': () => etcd.put('a', 'b', js({ ifRevision: '7' })),
  'a lease ID from JSON': () => etcd.put('a', 'b', js({ lease: '7587869753155676417' })),
  "the application's own fields beside a signal": () =>
    etcd.put('a', 'b', js({ signal, requestId: 7, user: 'ada' })),
  'an entry as the options of a read': () => etcd.get('b', entry),
  'an entry and limits in a step': step({ ...entry, put: 'b', signal }),
  'null for what is absent': txn({
    if: null,
    do: [{ list: everything, sort: null, prefix: null }],
    else: null,
  }),
  'a range with a name': () => etcd.count(js({ ...prefix('a'), name: 'shard' })),
  'a permission with its role': () => etcd.roles.grant('a', js({ role: 'a', keys: 'b', access: 'read' })),
  'an entry as a condition': condition({ ...entry }),
  'a watch event as the facts of a condition': condition({ key: 'a', not: { type: 'put', ...entry } }),
}
for (const [name, call] of Object.entries(accepted))
  void test(`accepts ${name}`, () => assert.rejects(call(), { reason: 'closed' }))

function isTypeError(part: string): (error: unknown) => true {
  return (error) => {
    assert(error instanceof TypeError && error.message.includes(part), String(error))
    return true
  }
}
