/**
 * The gRPC API of a peer URL: the calls with which a member joins, for callers that bypass no check of the client URLs.
 *
 * @see docs/internals/decisions/0030-auto-start.md
 */
import type { Socket } from 'node:net'
import { etcdserverpb } from '@etcd-ts/api'
import { Code, GrpcError, type ServiceTable, type UnaryMethod, isTls } from '@etcd-ts/grpc'
import {
  CertificateError,
  TrustedCas,
  findChain,
  hasAllowedName,
  isRevoked,
  revocablesOf,
} from '@etcd-ts/platform/tls'
import { peerProtectsSecrets } from '../../consensus/membership/peer-secrets.ts'
import { setVerifiedNames } from '../../state-machine/auth/common-name.ts'
import { verifiedChainOf } from '../../transport/listen/client-certificate.ts'
import type { Listener } from '../../transport/listen/listener.ts'
import type { CurrentTls } from '../../transport/listen/tls.ts'
import { WEAK_PEER_URL } from '../auto-start/membership-client.ts'
import type { Member } from '../member.ts'

const { MemberAdd, MemberList, MemberPromote, MemberRemove } = etcdserverpb.ClusterService
const JOIN_METHODS = [
  MemberAdd,
  MemberList,
  MemberPromote,
  MemberRemove,
  etcdserverpb.AuthService.Authenticate,
]

/**
 * What the certificate of a peer connection proves, by the rules of the client URLs.
 *
 * - `client`: they would accept it too.
 * - `member`: they require none, or it has a CA or a name that only the peer URLs allow.
 * - `stranger`: it is missing, or is one that they are set to reject.
 */
type Standing = 'client' | 'member' | 'stranger'

/** Checks each call, because authentication can be enabled or a CRL replaced while a connection is open. */
export function joinServices(member: Member, clientListeners: readonly Listener[]): ServiceTable {
  const { config, requesters } = member.parts
  const clientTls = clientListeners.find(({ tls }) => tls !== undefined)?.tls
  const admit = (socket: Socket): void => {
    const standing = standingOf(socket, clientTls, member)
    if (standing === 'stranger' || (requesters.isRequired && !peerProtectsSecrets(config, isTls(socket))))
      // Not one of etcd's permission errors, after which a member of release 1.1.0 would not try the client URLs.
      throw new GrpcError(Code.FailedPrecondition, WEAK_PEER_URL)
    // Only the clients' CA may name a user.
    if (standing === 'member' && config.clientTls.clientCertAuth) setVerifiedNames(socket, [])
  }
  return new Map(
    JOIN_METHODS.map(({ path }): [string, UnaryMethod] => {
      const method = member.services.get(path) as UnaryMethod
      const handle: UnaryMethod['handle'] = (call, request) => {
        admit(call.socket!)
        method.handle(call, request)
      }
      return [path, { ...method, handle }]
    }),
  )
}

function standingOf(socket: Socket, clientTls: CurrentTls | undefined, { parts }: Member): Standing {
  const rules = clientTls?.current.rules
  if (rules === undefined) return 'member'
  const sent = verifiedChainOf(socket)
  if (sent === undefined) return 'stranger'
  const chain = findChain(sent, { cas: TrustedCas.of(rules.ca), role: 'client', nowMs: parts.clock.wallMs() })
  if (chain instanceof CertificateError) return 'member'
  const revoked = clientTls?.crl?.current
  if (revocablesOf(chain).some((each) => isRevoked(each, revoked))) return 'stranger'
  if (hasAllowedName(chain[0], rules)) return 'client'
  const { allowedCommonNames, allowedHostnames } = parts.config.peerTls
  return allowedCommonNames.length + allowedHostnames.length > 0 ? 'member' : 'stranger'
}
