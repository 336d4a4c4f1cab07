// A server with authentication on, and a user whose calls are measured.
import { authpb, etcdserverpb } from '@etcd-ts/api'
import { MetadataList } from '@etcd-ts/grpc'

const { AuthService } = etcdserverpb
const ROOT = { name: 'root', password: 'root' }
const USER = { name: 'bench', password: 'bench' }
/** A user has a few roles with a few ranges each. */
const ROLES = 4
const RANGES_PER_ROLE = 4

/** Creates the user, and sets `server.headers` to its token. @returns the token */
export async function authenticateTo(server) {
  const client = server.client()
  const call = async (method, request) =>
    method.response.decode(await client.unary(method.path, method.request.encode(request)))
  await call(AuthService.UserAdd, ROOT)
  await call(AuthService.UserGrantRole, { user: 'root', role: 'root' })
  await call(AuthService.UserAdd, USER)
  for (let i = 0; i < ROLES; i++) {
    const role = `role ${i}`
    await call(AuthService.RoleAdd, { name: role })
    for (let j = 0; j < RANGES_PER_ROLE; j++) {
      const from = i + j === 0 ? 'bench/' : `other/${i}/${j}/`
      const perm = {
        permType: authpb.PermissionType.READWRITE,
        key: Buffer.from(from),
        rangeEnd: Buffer.from(from.replace(/\/$/, '0')),
      }
      await call(AuthService.RoleGrantPermission, { name: role, perm })
    }
    await call(AuthService.UserGrantRole, { user: USER.name, role })
  }
  await call(AuthService.AuthEnable, {})
  const { token } = await call(AuthService.Authenticate, USER)
  // h2load counts any response as a success, so verify here that the token works.
  const { path, request } = etcdserverpb.KVService.Put
  const put = request.encode({ key: Buffer.from('bench/key') })
  await client.unary(path, put, { metadata: MetadataList.from({ token }) })
  client.close()
  server.headers = ['-H', `token: ${token}`]
  return token
}
