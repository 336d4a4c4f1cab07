// Adapts recorded cases and their expected output for replay with authentication enabled.
import { QUICK_PASSWORDS } from '../auth/users.ts'

export interface Step {
  readonly cmd?: readonly string[]
  readonly until?: string
  readonly settle?: number
  /** Seconds. */
  readonly sleep?: number
  readonly http?: { readonly headers?: object }
}

export interface Case {
  readonly id: string
  readonly server?: { readonly tls?: boolean; readonly members?: number; readonly flags?: readonly string[] }
  readonly env?: Readonly<Record<string, string>>
  /** Steps that run before the recorded ones. */
  readonly setup?: readonly Step[]
  readonly steps: readonly Step[]
}

/** `root`, or a user who may read and write all keys and nothing else. */
export type SignedIn = 'root' | 'writer'

const PASSWORD = 'secret'

/** Name prefixes of the cases that behave differently once users exist. */
const unlike: readonly string[] = [
  'alarm-03', // the users would exhaust its quota
  // Their keys and leases expire within seconds, which authentication alone may take.
  'lease-13',
  'lease-16',
  'watch-27',
  'v2-mkdir-03',
  'v2-set-08',
  'member-11', // the members have only just started
  'member-25', // a learner does not serve Authenticate
  'v2-watch-09', // uses an index that creating the users consumes
]

/** One v2 HTTP case per kind of request. The others differ only in parameters that do not affect permissions. */
const chosenOfHttp = /^v2-http-(?:01|12|20|24|30|34|38|42|52|54)-/

/**
 * Name patterns of cases about argument parsing and output formats, which do not depend on the user. `mkdir` has no
 * other case.
 */
const aboutWords =
  /^(?!v2-mkdir-).*-(?:formats?|json|fields|protobuf|table|hex|arguments?|subcommand|flags|spellings|environment)(?:-|$)/

/** Cases that send no request, or only ones that other cases send too with different keys and values. */
const withoutNewCalls =
  /^(?:defrag-04|endpoint-10|kv-(?:05|10|14|24|37|44|45|46)|lease-03|lock-0[37]|member-16|move-leader-0[25]|snapshot-0[89]|txn-(?:05|06|10|12|16|20|22)|watch-(?:25|26|31)|v2-exec-watch-06|v2-member-02|v2-set-03|v2-watch-0[24])-/

/** Whether a case can be replayed with authentication enabled, and could exercise different code that way. */
export function canHaveUsers({ id, server, ...rest }: Case): boolean {
  const text = JSON.stringify(rest)
  return (
    // Without a member, the client fails during authentication instead of in the recorded request.
    !text.includes('${dead}') &&
    server?.members !== 0 &&
    server?.tls !== true && // users are created over plain HTTP
    !server?.flags?.includes('--enable-v2=false') &&
    !text.includes('/v2/auth') &&
    !unlike.some((name) => id.startsWith(`${name}-`)) &&
    !aboutWords.test(id) &&
    !withoutNewCalls.test(id) &&
    (!id.startsWith('v2-http-') || chosenOfHttp.test(id))
  )
}

/** The case with authentication enabled, run as `user`. */
export function signedIn(user: SignedIn, original: Case): Case {
  const { server, env, setup = [], steps, ...rest } = original
  const { flags = [] } = server ?? {}
  // Every command authenticates, which at the default bcrypt cost takes longer than the command itself.
  const common = { ...rest, server: { ...server, flags: [...flags, QUICK_PASSWORDS] } }
  const credentials = `${user}:${PASSWORD}`
  if (!isOfV2(original)) {
    return {
      ...common,
      env: { ...env, ETCDCTL_USER: credentials },
      setup: [...usersOfV3(user), ...setup],
      steps,
    }
  }
  const Authorization = basic(credentials)
  const withUser = (step: Step): Step =>
    step.http === undefined
      ? step
      : { ...step, http: { ...step.http, headers: { ...step.http.headers, Authorization } } }
  return {
    ...common,
    env: { ...env, ETCDCTL_USERNAME: credentials },
    setup: [...usersOfV2(), ...setup.map(withUser)],
    steps: steps.map(withUser),
  }
}

function isOfV2({ id }: Case): boolean {
  return id.startsWith('v2-')
}

function usersOfV3(user: SignedIn): readonly Step[] {
  const call = (path: string, body: object): Step => request('POST', `/v3/auth/${path}`, body)
  const allKeys = Buffer.from([0]).toString('base64')
  const perm = { permType: 'READWRITE', key: allKeys, range_end: allKeys }
  const users = [...new Set(['root', user])].flatMap((name) => [
    call('user/add', { name, password: PASSWORD }),
    call('user/grant', { user: name, role: name }),
  ])
  return [
    call('role/add', { name: 'writer' }),
    call('role/grant', { name: 'writer', perm }),
    ...users,
    call('enable', {}),
  ]
}

/** Creates the v2 users, and denies anonymous access. */
function usersOfV2(): readonly Step[] {
  const kv = { read: ['/*'], write: ['/*'] }
  return [
    request('PUT', '/v2/auth/roles/writer', { role: 'writer', permissions: { kv } }),
    request('PUT', '/v2/auth/users/root', { user: 'root', password: PASSWORD }),
    request('PUT', '/v2/auth/users/writer', { user: 'writer', password: PASSWORD, roles: ['writer'] }),
    request('PUT', '/v2/auth/enable', {}),
    request('DELETE', '/v2/auth/roles/guest', {}, { Authorization: basic(`root:${PASSWORD}`) }),
  ]
}

function request(method: string, url: string, body: object, headers: object = {}): Step {
  const http = { method, url, body: JSON.stringify(body), headers }
  return { http: { ...http, headers: { 'Content-Type': 'application/json', ...headers } } }
}

function basic(credentials: string): string {
  return `Basic ${Buffer.from(credentials).toString('base64')}`
}

/** The v2 index after a member has started, and the number of indexes that `usersOfV2` consumes. */
const [INDEX_AT_START, INDEXES_OF_USERS] = [3, 10]
/** Matches a v2 index in a recorded line: in a field, a header, plain text, an error or the name of an in-order key. */
const INDEX = /(?<=ndex(?:\\?": ?"?|: )|\/0{10,}|[( "]\[|!= )[1-9]\d*/g

/** Shifts the v2 indexes in a recorded line to account for the creation of the users. */
export function afterUsers(line: string): string {
  const shifted = (digits: string): string => {
    const index = Number(digits)
    return index < INDEX_AT_START ? digits : String(index + INDEXES_OF_USERS)
  }
  return line.includes('"case": "v2-') ? line.replaceAll(INDEX, shifted) : line
}
