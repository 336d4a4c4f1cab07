// Popular v2 API clients. Each records its responses from our server and from etcd with --enable-v2. The records must
// be equal except for times and member ids.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { promisify } from 'node:util'
import { ServerProcess, ourServer, realServer, repositoryRoot, skipWithout } from '@etcd-ts/testkit'
import { pythonOfV2 } from '../clients/python.ts'

const run = promisify(execFile)
const folderOfNodeEtcd = join(repositoryRoot, 'tests', 'node-etcd')

const servers = [
  { program: ourServer(), flags: [] },
  { program: realServer(), flags: ['--enable-v2'] },
].flatMap(({ program, flags }) => (program === undefined ? [] : [{ program, flags }]))

const skipPython = skipWithout(pythonOfV2, 'a Python with python-etcd') ?? false
const nodeEtcdIsThere = existsSync(join(folderOfNodeEtcd, 'node_modules'))
const skipNodeEtcd = skipWithout(nodeEtcdIsThere, 'node-etcd (.ci/run installs it)') ?? false

const PYTHON_CLIENT = `
import sys, threading, time, etcd
port = int(sys.argv[1])
client = etcd.Client(host='127.0.0.1', port=port, allow_reconnect=False)

def show(name, result):
    if isinstance(result, etcd.EtcdResult):
        previous = getattr(result, '_prev_node', None)
        result = (result.action, result.key, result.value, result.dir, result.ttl is not None, result.createdIndex,
            result.modifiedIndex, getattr(result, 'etcd_index', None), previous and (previous.value, previous.modifiedIndex))
    print(name, result, flush=True)

def attempt(name, call):
    try:
        show(name, call())
    except etcd.EtcdException as error:
        show(name, (type(error).__name__, str(error), getattr(error, 'payload', None)))

attempt('set', lambda: client.set('/py/a', 'one'))
attempt('get', lambda: client.get('/py/a'))
attempt('get nothing', lambda: client.get('/py/none'))
attempt('set again', lambda: client.write('/py/a', 'two'))
attempt('unicode', lambda: client.write('/py/\\u952e', '\\u503c &=+%\\n'))
attempt('read it', lambda: client.read('/py/\\u952e'))
attempt('new only', lambda: client.write('/py/a', 'x', prevExist=False))
attempt('old only', lambda: client.write('/py/none', 'x', prevExist=True))
attempt('swap', lambda: client.test_and_set('/py/a', 'three', 'two'))
attempt('swap what has changed', lambda: client.test_and_set('/py/a', 'four', 'two'))
attempt('swap by index', lambda: client.write('/py/a', 'four', prevIndex=client.get('/py/a').modifiedIndex))
attempt('update', lambda: client.update(client.get('/py/a')))
attempt('delete what has changed', lambda: client.delete('/py/a', prevValue='none'))
attempt('delete if', lambda: client.delete('/py/a', prevValue='four'))
attempt('pop', lambda: (client.write('/py/p', 'popped'), client.pop('/py/p'))[1])

attempt('directory', lambda: client.write('/dir', None, dir=True))
attempt('directory again', lambda: client.write('/dir', None, dir=True))
attempt('key as directory', lambda: client.write('/py/\\u952e/x', 'y'))
for name in ('b', 'a', 'sub/c', '_hidden'):
    attempt('key ' + name, lambda: client.write('/dir/' + name, name))
attempt('in order', lambda: client.write('/dir/queue', 'q1', append=True))
attempt('in order', lambda: client.write('/dir/queue', 'q2', append=True))
for recursive in (False, True):
    listing = client.read('/dir', recursive=recursive, sorted=True)
    show('listing', [(leaf.key, leaf.value, leaf.dir) for leaf in listing.leaves])
attempt('quorum', lambda: client.read('/dir/a', quorum=True))
attempt('not empty', lambda: client.delete('/dir', dir=True))
attempt('not a file', lambda: client.delete('/dir'))
attempt('root', lambda: client.delete('/', recursive=True))
attempt('contains', lambda: ('/dir/a' in client, '/dir/z' in client))

attempt('ttl', lambda: client.write('/ttl', 'short', ttl=60))
attempt('left', lambda: 55 < client.read('/ttl').ttl <= 60)
attempt('refresh', lambda: client.refresh('/ttl', 5))
start = client.read('/ttl').etcd_index + 1
attempt('expired', lambda: client.watch('/ttl', index=start, timeout=60))
attempt('gone', lambda: client.read('/ttl'))

heard = []
def listen():
    for event in client.eternal_watch('/watched', index=start, recursive=True):
        heard.append((event.action, event.key, event.value, event.modifiedIndex))
        if event.value == 'end': break
listener = threading.Thread(target=listen)
listener.start()
writer = etcd.Client(host='127.0.0.1', port=port)
for value in ('1', '2', 'end'): writer.write('/watched/' + value, value)
listener.join(60)
show('heard', heard)
attempt('one event', lambda: client.watch('/watched', index=start, recursive=True))
try: show('event', client.watch('/watched', timeout=0.2))
except etcd.EtcdWatchTimedOut: show('no event', None)
attempt('delete all', lambda: client.delete('/watched', recursive=True))

one, two = etcd.Lock(client, 'door'), etcd.Lock(writer, 'door')
show('lock', (one.acquire(lock_ttl=60), one.is_acquired, two.acquire(blocking=False), two.is_acquired))
waiter = threading.Thread(target=lambda: show('got', two.acquire(lock_ttl=60)))
waiter.start()
one.release()
waiter.join(60)
two.release()
show('released', (one.is_acquired, two.is_acquired))

show('members', [(member['name'], len(member['clientURLs'])) for member in client.members.values()])
show('leader', client.leader['name'])
show('machines', len(client.machines))
show('state', (client.stats['name'], client.stats['state'], sorted(client.stats['leaderInfo'])))
show('followers', client.leader_stats['followers'])
show('cluster', client.cluster_version[:2])
print('done')
`

/** The record of python-etcd. */
async function askPython(server: ServerProcess): Promise<string[]> {
  const { stdout } = await run(pythonOfV2 ?? '', ['-c', PYTHON_CLIENT, String(server.clientPort)])
  return stdout.trimEnd().split('\n')
}

type Callback = (error: { errorCode?: number; message: string } | null, body?: unknown) => void
type Options = Readonly<Record<string, unknown>>

/** The part of node-etcd's interface that is used here. */
interface NodeEtcd {
  set(key: string, value: string, options: Options, callback: Callback): void
  get(key: string, options: Options, callback: Callback): void
  del(key: string, options: Options, callback: Callback): void
  create(key: string, value: string, options: Options, callback: Callback): void
  mkdir(key: string, options: Options, callback: Callback): void
  rmdir(key: string, options: Options, callback: Callback): void
  compareAndSwap(key: string, value: string, old: string, options: Options, callback: Callback): void
  compareAndDelete(key: string, old: string, options: Options, callback: Callback): void
  watch(key: string, options: Options, callback: Callback): void
  watcher(key: string, index: number | null, options: Options): NodeJS.EventEmitter & { stop(): void }
  setSync(key: string, value: string, options?: Options): unknown
  getSync(key: string, options?: Options): unknown
  selfStats(callback: Callback): void
  version(callback: Callback): void
}

/** The record of node-etcd. */
async function askNodeEtcd(server: ServerProcess): Promise<unknown[]> {
  const load = createRequire(join(folderOfNodeEtcd, 'package.json'))
  const Etcd = load('node-etcd') as new (host: string) => NodeEtcd
  const client = new Etcd(server.clientUrl)
  const told: unknown[] = []
  const answerTo = (name: string, call: (callback: Callback) => void): Promise<unknown> =>
    new Promise((resolve) => {
      call((error, body) => {
        told.push({ name, code: error?.errorCode, message: error?.message, body })
        resolve(body)
      })
    })

  await answerTo('set', (done) => client.set('js/a', 'one', {}, done))
  await answerTo('get', (done) => client.get('js/a', {}, done))
  await answerTo('get nothing', (done) => client.get('js/none', {}, done))
  await answerTo('swap', (done) => client.compareAndSwap('js/a', 'two', 'one', {}, done))
  await answerTo('swap what has changed', (done) => client.compareAndSwap('js/a', 'x', 'one', {}, done))
  await answerTo('new only', (done) => client.set('js/a', 'x', { prevExist: false }, done))
  await answerTo('delete what has changed', (done) => client.compareAndDelete('js/a', 'one', {}, done))
  await answerTo('delete if', (done) => client.compareAndDelete('js/a', 'two', {}, done))
  await answerTo('directory', (done) => client.mkdir('js/dir', {}, done))
  await answerTo('in order', (done) => client.create('js/dir', 'first', {}, done))
  await answerTo('in order', (done) => client.create('js/dir', 'second', {}, done))
  await answerTo('listing', (done) => client.get('js', { recursive: true, sorted: true }, done))
  await answerTo('not empty', (done) => client.rmdir('js/dir', {}, done))
  await answerTo('ttl', (done) => client.set('js/short', 'value', { ttl: 1 }, done))
  await answerTo('expired', (done) => client.watch('js/short', { waitIndex: 11 }, done))

  // The change may come before the watches, which therefore start at its index.
  const next = 12
  const watcher = client.watcher('js/dir', next, { recursive: true })
  const heard: unknown[] = []
  const end = new Promise<void>((resolve) => {
    watcher.on('change', (event: { action: string }) => {
      heard.push(event)
      if (event.action === 'delete') resolve()
    })
  })
  await answerTo('change', (done) => client.set('js/dir/third', 'third', {}, done))
  await answerTo('wait', (done) => client.watch('js/dir', { recursive: true, waitIndex: next }, done))
  await answerTo('delete all', (done) => client.del('js/dir', { recursive: true }, done))
  await end
  watcher.stop()
  told.push({ name: 'heard', heard })

  told.push({ name: 'set at once', ...(client.setSync('js/sync', 'now') as { body: object }).body })
  told.push({ name: 'get at once', ...(client.getSync('js/sync') as { body: object }).body })
  for (const name of ['selfStats', 'version'] as const) {
    const body = await new Promise<object>((resolve) =>
      client[name]((_, answer) => resolve(answer as object)),
    )
    // Rates depend on timing, and etcd 3.4 lacks the newer fields of /version.
    told.push({ name, fields: Object.keys(body).filter((field) => !/Rate$|^storage$|^etcdts$/.test(field)) })
  }
  return told
}

function withoutMoments(told: unknown): unknown {
  const text = JSON.stringify(told)
    .replaceAll(/"expiration":"[^"]+"/g, '"expiration":"then"')
    // A member that is late in expiring a key reports a negative TTL.
    .replaceAll(/"ttl":-\d+,/g, '')
  return JSON.parse(text) as unknown
}

void describe('clients of API 2', () => {
  for (const { title, skip, ask } of [
    { title: 'python-etcd', skip: skipPython, ask: askPython },
    { title: "npm's node-etcd", skip: skipNodeEtcd, ask: askNodeEtcd },
  ]) {
    void test(
      `${title} is told the same by ${servers.map(({ program }) => program.title).join(' and ')}`,
      { skip },
      async (t) => {
        const told = await Promise.all(
          servers.map(async (options) => withoutMoments(await ask(await ServerProcess.start(t, options)))),
        )
        t.diagnostic(`${(told[0] as unknown[]).length} answers`)
        for (const other of told.slice(1)) assert.deepEqual(told[0], other)
      },
    )
  }
})
