/** Finds what an unknown word was meant to be. */
import { editDistance } from '@etcd-ts/api'

/**
 * Our words, each with those that etcd's API, etcdctl, the Go client and the npm package etcd3 have for it. Case,
 * dashes, underscores and the `With` of Go's options do not matter.
 */
const SYNONYMS: Readonly<Record<string, string>> = {
  // Transactions
  if: 'compare compares cmp cmps when condition conditions',
  do: 'then success ops steps operations',
  else: 'failure otherwise',
  get: 'range requestRange opGet',
  put: 'set requestPut opPut',
  delete: 'del remove deleteRange deleteAll requestDeleteRange opDelete',
  txn: 'requestTxn opTxn',
  not: 'notEqual',
  above: 'greater',
  below: 'less',
  to: 'end rangeEnd',
  created: 'createRevision createRev create',
  revision: 'modRevision modRev mod rev',
  version: 'ver',
  // Calls
  timeoutMs: 'timeout deadline commandTimeout requestTimeout defaultCallOptions',
  signal: 'ctx context abortSignal',
  previous: 'prevKv prev getPrevious previousKv',
  ifRevision: 'revision modRevision modRev rev prevIndex',
  holding: 'lock',
  lease: 'leaseId',
  keepLease: 'ignoreLease',
  ttl: 'ttlSeconds expire expires',
  serializable: 'consistency linearizable',
  sort: 'sortBy sortTarget',
  reverse: 'order sortOrder descend descending',
  from: 'startRevision revision rev start',
  only: 'filter filters filterPut filterDelete noPut noDelete',
  progress: 'progressNotify',
  learner: 'isLearner',
  // Permissions
  keys: 'key range prefix',
  access: 'permType permission type',
  // Connections
  endpoints: 'hosts host url urls servers',
  credentials: 'auth username user password token',
  tls: 'ssl ca cacert cert rootCertificate',
  dialTimeoutMs: 'dialTimeout connectTimeout',
  keepalive: 'keepaliveTime keepaliveTimeout dialKeepAliveTime dialKeepAliveTimeout',
  intervalMs: 'interval time keepaliveTime',
  maxSendBytes: 'maxCallSendMsgSize maxRequestBytes',
  maxReceiveBytes: 'maxCallRecvMsgSize maxRecvBytes',
  username: 'user',
  ca: 'rootCertificate cacert rootCAs trustedCaFile caFile',
  cert: 'certChain certFile',
  key: 'privateKey keyFile',
  skipVerify: 'insecureSkipVerify insecureSkipTlsVerify rejectUnauthorized',
}

/** What to do about words that have no counterpart in the same object. */
const ADVICE: readonly (readonly [words: string, advice: string])[] = [
  ['prefix isPrefix recursive', 'pass prefix(key) in place of the key, to list, count, deleteAll or watch'],
  ['rangeEnd end fromKey', 'pass range(from, to) in place of the key, to list, count, deleteAll or watch'],
  ['signal timeoutMs timeout', 'pass signal and timeoutMs in the last argument of the call'],
  ['ifRevision', 'it is an option of put and delete; in a transaction, add { key, revision } to "if"'],
  ['ignoreValue', 'use update, which passes the current value'],
  ['countOnly', 'use count'],
  ['ttl', 'grant a lease with etcd.lease(ttl), and pass it as "lease" of a put'],
  ['target result', 'write a condition as { key, revision: 7 } or { key, above: { version: 3 } }'],
  ['rootCertificate privateKey certChain', 'certificates belong in tls: { ca, cert, key }'],
]

/** In a shorter word, two typing errors cannot be told from another word. */
const LONG_NAME_LENGTH = 8

/** The name among `names` that `word` is a synonym or a misspelling of. */
export function nameMeantBy(word: string, names: readonly string[]): string | undefined {
  const isNear = (name: string): boolean =>
    editDistance(normal(word), normal(name)) <= (name.length >= LONG_NAME_LENGTH ? 2 : 0)
  return names.find((name) => isAmong(word, SYNONYMS[name] ?? '')) ?? names.find(isNear)
}

/** The end of the error message for an unknown word. */
export function hintFor(word: string, names: readonly string[]): string {
  const meant = nameMeantBy(word, names)
  if (meant !== undefined) return `did you mean "${meant}"?`
  const advice = ADVICE.find(([words]) => isAmong(word, words))?.[1]
  if (advice !== undefined) return advice
  const near = names.find((name) => editDistance(normal(word), normal(name)) === 1)
  return near === undefined ? `expected one of ${names.join(', ')}` : `did you mean "${near}"?`
}

function isAmong(word: string, words: string): boolean {
  return normal(words).split(' ').includes(normal(word))
}

function normal(word: string): string {
  return word.toLowerCase().replaceAll(/[-_]|\bwith/g, '')
}
