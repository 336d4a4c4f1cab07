// Random roles and requests over so few keys that ranges often repeat, overlap, touch, or share their start.
import { authpb, etcdserverpb } from '@etcd-ts/api'
import { type GrpcClient, type SeededRandom, toBytes } from '@etcd-ts/testkit'

const { AuthService, KVService } = etcdserverpb

export const USERS = ['u0', 'u1', 'u2', 'u3']
export const ROLES = ['r0', 'r1', 'r2']
const KEYS = ['\0', ...'a b c d e f g h i j k l'.split(' ').flatMap((key) => [key, `${key}\0`, `${key}/`])]

export interface Request {
  readonly path: string
  readonly message: object
  send(grpc: GrpcClient, token: string): Promise<unknown>
}

function request<Init extends object>(
  method: { readonly path: string; readonly request: { encode(message: Init): Uint8Array } },
  message: NoInfer<Init>,
): Request {
  const { path } = method
  return {
    path,
    message,
    send: (grpc, token) => grpc.bytes(path, method.request.encode(message), { metadata: { token } }),
  }
}

/** @param mayBeEmpty whether it may end at or before its start */
function randomRange(random: SeededRandom, mayBeEmpty: boolean, at = random.below(KEYS.length)) {
  const end = random.weighted([
    [12, ''],
    [24, KEYS[at + random.between(1, 4)] ?? 'z'],
    [at > KEYS.length - 8 ? 8 : 0.1, '\0'],
    [mayBeEmpty && at > 0 ? 6 : 0, KEYS[random.between(1, Math.max(1, at))]!],
  ])
  return { key: toBytes(KEYS[at]!), rangeEnd: toBytes(end) }
}

/** A change of the role `name`, which keeps it within `lengthMax` permissions, or of its users. */
export function randomChange(
  random: SeededRandom,
  name: string,
  granted: readonly authpb.Permission[],
  lengthMax: number,
): Request {
  const user = random.pick(USERS)
  if (random.chance(0.06)) return request(AuthService.UserGrantRole, { user, role: name })
  if (random.chance(0.05)) return request(AuthService.UserRevokeRole, { name: user, role: name })
  const isFull = granted.length >= lengthMax
  const known = granted.length > 0 ? random.pick(granted) : randomRange(random, true)
  if (isFull || random.chance(0.05))
    return request(AuthService.RoleRevokePermission, { ...known, role: name })
  const range = random.weighted([
    [8, known],
    [4, randomRange(random, true, Math.max(0, KEYS.indexOf(Buffer.from(known.key).toString())))],
    [8, randomRange(random, true)],
    [0.5, { ...known, key: toBytes('') }],
  ])
  // etcd stores the unknown type 3, which permits nothing.
  const permType = random.pick([0, 0, 1, 1, 2, 2, 2, 3]) as authpb.PermissionType
  return request(AuthService.RoleGrantPermission, { name, perm: { ...range, permType } })
}

/** The revocation of a grant's range, if the grant takes access away, and etcd would keep a permission with that range. */
export async function revocationForDowngrade(
  { path, message }: Request,
  permissionsOf: (role: string) => Promise<readonly authpb.Permission[]>,
): Promise<Request | undefined> {
  if (path !== AuthService.RoleGrantPermission.path) return undefined
  const { READWRITE } = authpb.PermissionType
  const { name: role, perm } = message as { name: string; perm: authpb.Permission }
  const hasRange = ({ rangeEnd }: authpb.Permission): boolean => Buffer.compare(rangeEnd, perm.rangeEnd) === 0
  const tied = (await permissionsOf(role)).filter(({ key }) => Buffer.compare(key, perm.key) === 0)
  const isDowngrade =
    perm.permType !== READWRITE && tied.some((each) => hasRange(each) && each.permType !== perm.permType)
  return isDowngrade && tied.slice(1).some(hasRange)
    ? request(AuthService.RoleRevokePermission, { ...perm, role })
    : undefined
}

/** A request whose outcome depends only on the user's permissions. @param mayBeEmpty concerns the ranges of txns, which all write */
export function randomAccess(random: SeededRandom, mayBeEmpty: boolean): Request {
  const put = { key: toBytes(random.pick(KEYS)), prevKv: random.chance(0.2) }
  const deletion = (isInTxn: boolean) => ({
    ...randomRange(random, isInTxn && mayBeEmpty),
    prevKv: random.chance(0.2),
  })
  const txn = (depth: number): etcdserverpb.TxnRequestInit => {
    const operation = (): etcdserverpb.RequestOpInit => {
      if (depth < 2 && random.chance(0.3)) return { request: { case: 'requestTxn', value: txn(depth + 1) } }
      if (random.chance(0.5)) return { request: { case: 'requestDeleteRange', value: deletion(true) } }
      return { request: { case: 'requestRange', value: randomRange(random, mayBeEmpty) } }
    }
    const compare = random.chance(0.4) ? [randomRange(random, mayBeEmpty)] : []
    const success = [depth === 0 ? ({ request: { case: 'requestPut', value: put } } as const) : operation()]
    return { compare, success, failure: random.chance(0.7) ? [operation()] : [] }
  }
  return random.weighted([
    [2, () => request(KVService.Put, put)],
    [2, () => request(KVService.Range, randomRange(random, false))],
    [1, () => request(KVService.DeleteRange, deletion(false))],
    [4, () => request(KVService.Txn, txn(0))],
  ])()
}
