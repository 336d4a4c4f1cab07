/** The fields of JSON output, as the tools and a running member print them. */
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import {
  type Scope,
  ServerProcess,
  cleanEnvironment,
  makeTempDir,
  ourCtlCommand,
  ourUtlCommand,
} from '@etcd-ts/testkit'
import type { Group } from './names.ts'

/** Commands that print only a protobuf message have a few samples here. The declarations have the fields of all messages. */
const ETCDCTL = [
  'put /a/b 2 --prev-kv',
  'get /a/b',
  // It prints latencies only for the requests of the last ten seconds.
  'top --once',
  'du',
  'export /a/',
  'del /a/b --prev-kv',
  'history /a/b',
  'diff 2 3',
  'audit audit.log',
  'undo /a/b --rev=2',
  'undo /a/b --rev=2 --apply',
  'lease grant 600',
  'lease list',
  'lease timetolive 1 --keys',
  'lease keep-alive 1 --once',
  'lease prune --idle=0s',
  'member list',
  'endpoint status',
  'endpoint health',
  'endpoint hashkv',
  'user can u read /a/b',
  'doctor',
]
const ETCDUTL = ['snapshot status snapshot.db', 'hashkv snapshot.db', 'recover member --data-dir=recovered']
const PAGES = ['/health', '/version', '/v2/keys/k', '/v2/members', '/v2/stats/self', '/v2/stats/store']
const SETUP = {
  'lease/grant': { ID: 1, TTL: 600 },
  'kv/put': { key: btoa('/a/b'), value: btoa('1'), lease: 1 },
  'auth/user/add': { name: 'u', options: { no_password: true } },
  'auth/role/add': { name: 'root' },
  'auth/user/grant': { user: 'u', role: 'root' },
}
/** Whether these lists have rows depends on the machine and its load. The declarations have their types. */
const VARYING = /^etcdctl (doctor|top --once) (?!members)\w+\[\]/

export async function jsonFields(scope: Scope): Promise<Group[]> {
  const cwd = makeTempDir(scope)
  const server = await ServerProcess.start(scope, {
    dataDir: join(cwd, 'member'),
    flags: [`--audit-file=${join(cwd, 'audit.log')}`, '--site=a'],
  })
  const request = async (path: string, init?: RequestInit) =>
    (await fetch(server.clientUrl + path, init)).text()
  const run = ([program, ...args]: readonly string[], line: string): string => {
    const options = { cwd, env: cleanEnvironment(), encoding: 'utf8' } as const
    // `doctor` has other exit codes for a slow or full disk.
    const { stdout, stderr } = spawnSync(program!, [...args, ...line.split(' '), '-w', 'json'], options)
    if (stdout === '') throw new Error(`${line} has failed: ${stderr}`)
    return stdout
  }
  const etcdctl = [...ourCtlCommand(), `--endpoints=${server.endpoint}`]
  const outputs = new Map<string, string>()

  for (const [path, body] of Object.entries(SETUP))
    outputs.set(`/v3/${path}`, await request(`/v3/${path}`, { method: 'POST', body: JSON.stringify(body) }))
  await request('/v2/keys/k?value=v&ttl=600', { method: 'PUT' })
  for (const path of PAGES) outputs.set(path, await request(path))
  for (const line of ETCDCTL) {
    outputs.set(`etcdctl ${line}`, run(etcdctl, line))
  }
  run(etcdctl, 'snapshot save snapshot.db')
  await server.stop()
  for (const line of ETCDUTL) outputs.set(`etcdutl ${line}`, run(ourUtlCommand(), line))
  return [...outputs].map(([title, output]) => [
    `json ${title}`,
    fieldsOfOutput(output).filter((field) => !VARYING.test(`${title} ${field}`)),
  ])
}

/** Each document starts at the beginning of a line. */
function fieldsOfOutput(output: string): string[] {
  return output.split(/\n(?=[{[])/).flatMap((text) => fieldsOf(JSON.parse(text), ''))
}

/** The paths of the leaves with their types, such as `kvs[].key=string`. */
function fieldsOf(value: unknown, path: string): string[] {
  if (Array.isArray(value)) return [`${path}=array`, ...value.flatMap((item) => fieldsOf(item, `${path}[]`))]
  if (value === null) return [`${path}=null`]
  if (typeof value !== 'object') return [`${path}=${typeof value}`]
  return Object.entries(value).flatMap(([name, field]) => fieldsOf(field, path ? `${path}.${name}` : name))
}
