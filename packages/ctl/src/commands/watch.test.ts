import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { etcdserverpb, mvccpb } from '@etcd-ts/api'
import { run } from '../main.ts'
import { MemoryIo } from '../testing/memory-io.ts'
import { startStub, stubWatches, type StubWatches } from '../testing/stub-member.ts'

const { Watch } = etcdserverpb.WatchService

/** A stub member that accepts every watcher, sends it `responses`, and records the requests. */
async function startMember(
  t: TestContext,
  responses: readonly etcdserverpb.WatchResponseInit[],
): Promise<StubWatches & { readonly endpoint: string }> {
  const watches = stubWatches(responses)
  return { ...watches, endpoint: await startStub(t, [watches.method]) }
}

const header = { clusterId: 5n, memberId: 6n, revision: 9, raftTerm: 2 }
const old = { key: Buffer.from('a'), createRevision: 3, modRevision: 3, version: 1, value: Buffer.from('1') }
const changed: etcdserverpb.WatchResponseInit = {
  header,
  events: [
    { kv: { ...old, modRevision: 8, version: 2, value: Buffer.of(0xff) }, prevKv: old },
    { type: mvccpb.EventType.DELETE, kv: { key: Buffer.from('b'), modRevision: 9 } },
  ],
}
const progress: etcdserverpb.WatchResponseInit = { header }
const compacted: etcdserverpb.WatchResponseInit = {
  header: { clusterId: 5n, memberId: 6n, raftTerm: 2 },
  canceled: true,
  compactRevision: 4,
}

const headerJson = '"cluster_id":5,"member_id":6'
const headerFields = '"ClusterID" : 5\n"MemberID" : 6\n"Revision" : 9\n"RaftTerm" : 2\n'
const fields = (
  prefix: string,
  create: number,
  mod: number,
  version: number,
  key: string,
  value: string,
): string =>
  `"${prefix}Key" : "${key}"\n"${prefix}CreateRevision" : ${create}\n"${prefix}ModRevision" : ${mod}\n` +
  `"${prefix}Version" : ${version}\n"${prefix}Value" : "${value}"\n"${prefix}Lease" : 0\n`

for (const { format, stdout } of [
  { format: 'simple', stdout: 'PUT\na\n1\na\n\xff\nDELETE\nb\n\nprogress notify: 9\n' },
  {
    format: 'json',
    stdout:
      `{"Header":{${headerJson},"revision":9,"raft_term":2},"Events":[` +
      '{"kv":{"key":"YQ==","create_revision":3,"mod_revision":8,"version":2,"value":"/w=="},' +
      '"prev_kv":{"key":"YQ==","create_revision":3,"mod_revision":3,"version":1,"value":"MQ=="}},' +
      '{"type":1,"kv":{"key":"Yg==","mod_revision":9}}],' +
      '"CompactRevision":0,"Canceled":false,"Created":false,"CancelReason":""}\n' +
      'progress notify: 9\n' +
      `{"Header":{${headerJson},"revision":9,"raft_term":2},"Events":[],` +
      '"CompactRevision":0,"Canceled":false,"Created":false,"CancelReason":""}\n' +
      `{"Header":{${headerJson},"raft_term":2},"Events":[],` +
      '"CompactRevision":4,"Canceled":true,"Created":false,"CancelReason":""}\n',
  },
  {
    format: 'fields',
    stdout:
      `${headerFields}"Type" : PUT\n${fields('Prev', 3, 3, 1, 'a', '1')}${fields('', 3, 8, 2, 'a', '\\xff')}` +
      `"Type" : DELETE\n${fields('', 0, 9, 0, 'b', '')}` +
      `progress notify: 9\n${headerFields}${headerFields.replace(': 9', ': 0')}`,
  },
  {
    format: 'protobuf',
    stdout: [changed, 'progress notify: 9\n', progress, compacted]
      .map((part) =>
        typeof part === 'string' ? part : Buffer.from(Watch.response.encode(part)).toString('latin1'),
      )
      .join(''),
  },
]) {
  void test(`watch shows changes, progress and its end as ${format}`, async (t) => {
    const { endpoint, creations, leaders } = await startMember(t, [changed, progress, compacted])
    const io = new MemoryIo({ ETCDCTL_ENDPOINTS: endpoint })
    assert.equal(
      await run(['watch', 'a', 'c', '--rev=2', '--prev-kv', '--progress-notify', '-w', format], io),
      5,
    )
    assert.equal(io.stdout, stdout)
    assert.equal(
      io.stderr,
      'watch was canceled (etcdserver: mvcc: required revision has been compacted)\n' +
        'Error: watch is canceled by the server\n',
    )
    const { key, rangeEnd, startRevision, prevKv } = creations[0]!
    assert.deepEqual([[...key], [...rangeEnd], startRevision, prevKv], [[0x61], [0x63], 2n, true])
    assert.deepEqual(leaders, ['true'])
  })
}

void test('a rejected watch prints no header', async (t) => {
  const cancelReason = 'rpc error: code = PermissionDenied desc = etcdserver: permission denied'
  const { endpoint } = await startMember(t, [{ canceled: true, cancelReason }])
  const io = new MemoryIo()
  assert.equal(await run(['--endpoints', endpoint, 'watch', 'a', '-w', 'json'], io), 5)
  assert.equal(
    io.stdout,
    '{"Header":{},"Events":null,"CompactRevision":0,"Canceled":true,"Created":false,"CancelReason":""}\n',
  )
  assert.equal(io.stderr, `watch was canceled (${cancelReason})\nError: watch is canceled by the server\n`)
})

void test('an unsupported format fails a watch at the first event', async (t) => {
  const { endpoint } = await startMember(t, [changed])
  const io = new MemoryIo()
  assert.equal(await run(['--endpoints', endpoint, 'watch', 'a', '-w', 'table'], io), 4)
  assert.equal(io.stderr, 'Error: table not supported as output format\n')
})

void test('a program that fails ends a watch', async (t) => {
  const { endpoint } = await startMember(t, [changed])
  const script = 'process.exit(process.env.ETCD_WATCH_KEY === \'"b"\' && !process.env.ETCDCTL_API ? 3 : 0)'
  const io = new MemoryIo({ ETCDCTL_API: '3' })
  assert.equal(
    await run(['--endpoints', endpoint, 'watch', 'a', '--', process.execPath, '-e', script], io),
    1,
  )
  assert.match(io.stderr, /^command \[".*" "-e" ".*"\] error \(exit status 3\)\n$/)
})

for (const program of ['sh', process.execPath]) {
  void test(`a value that is too large for the environment of ${program} ends a watch`, async (t) => {
    const large = { ...old, modRevision: 8, value: Buffer.alloc(2 * 1024 * 1024, 'x') }
    const { endpoint } = await startMember(t, [{ header, events: [{ kv: large }] }])
    const io = new MemoryIo({ PATH: process.env['PATH'] ?? '' })
    assert.equal(await run(['--endpoints', endpoint, 'watch', 'a', '--', program], io), 1)
    assert.match(io.stderr, /^command \["[^"]+"\] error \(fork\/exec \/[^ ]+: argument list too long\)\n$/)
  })
}

void test('each interactive line starts a watch with its own flags, after those of the command line', async (t) => {
  const { endpoint, creations } = await startMember(t, [])
  const lines = [
    'watch a --rev 5 --prefix',
    'watch b --prev-kv=false -- echo',
    'watch "c\\n" d --prev-kv',
    '',
    'get x',
    'watch',
  ]
  const io = new MemoryIo({}, [...lines, 'watch e f --prefix', 'progress', 'watch g', ''].join('\n'))
  assert.equal(await run(['--endpoints', endpoint, 'watch', '-i', '--prev-kv'], io), 3)
  assert.deepEqual(
    creations.map(({ key, rangeEnd, startRevision, prevKv }) => {
      return [Buffer.from(key).toString(), Buffer.from(rangeEnd).toString(), startRevision, prevKv]
    }),
    [
      ['a', 'b', 5n, true],
      ['b', '', 0n, false],
      ['c\n', 'd', 0n, true],
      ['g', '', 0n, true],
    ],
  )
  assert.equal(
    io.stderr,
    'Invalid command:  (watch and progress supported)\n' +
      'Invalid command get x (only support watch)\n' +
      'Invalid command watch (command type or key is not provided)\n' +
      'Invalid command watch e f --prefix (`range_end` and `--prefix` are mutually exclusive)\n' +
      'Error: Error reading watch request line: EOF\n',
  )
})

const separator = 'bad number of arguments (found separator --, but no commands)'
const conflict = 'bad number of arguments (found conflicting environment key)'

for (const { args, line, key, error } of [
  { args: [], error: 'bad number of arguments' },
  { args: ['--rev', '1'], error: 'bad number of arguments' },
  { args: ['a', '--'], error: separator },
  { args: ['a'], key: 'k', error: conflict },
  { args: ['a', '--', 'echo'], key: 'k', error: conflict },
  { line: 'watch a --', error: separator },
  { line: 'watch a', key: 'k', error: conflict },
  {
    line: 'watch a --rev x',
    error: 'invalid argument "x" for "--rev" flag: strconv.ParseInt: parsing "x": invalid syntax',
  },
  { line: 'watch a -h', error: 'pflag: help requested' },
]) {
  const typed = line === undefined ? '' : ` with the line "${line}"`
  void test(`watch ${args?.join(' ') ?? '-i'}${typed}${key === undefined ? '' : ' and a key in the environment'}`, async (t) => {
    const { endpoint } = await startMember(t, [])
    const io = new MemoryIo(key === undefined ? {} : { ETCDCTL_WATCH_KEY: key }, `${line}\n`)
    assert.equal(await run(['--endpoints', endpoint, 'watch', ...(args ?? ['-i'])], io), 128)
    assert.equal(io.stderr, `Error: ${error}\n`)
  })
}

for (const { words, variables, range } of [
  { words: ['--', 'true'], variables: { ETCDCTL_WATCH_KEY: 'k' }, range: ['k', ''] },
  { words: [], variables: { ETCDCTL_WATCH_KEY: 'k', ETCDCTL_WATCH_RANGE_END: 'l' }, range: ['k', 'l'] },
  { words: ['', '--prefix'], variables: {}, range: ['\0', '\0'] },
  { words: ['a', '--', 'a', 'b'], variables: {}, range: ['a', ''] },
]) {
  void test(`what is watched: ${JSON.stringify([...words, variables])}`, async (t) => {
    const { endpoint, creations } = await startMember(t, [compacted])
    await run(['--endpoints', endpoint, 'watch', ...words], new MemoryIo({ ...variables }))
    const { key, rangeEnd } = creations[0]!
    assert.deepEqual([Buffer.from(key).toString(), Buffer.from(rangeEnd).toString()], range)
  })
}
