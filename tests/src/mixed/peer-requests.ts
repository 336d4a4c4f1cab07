// Requests to the peer port of a member with mutual TLS.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { text } from 'node:stream/consumers'
import { etcdserverpb, raftpb } from '@etcd-ts/api'
import { type ClusterMember, hexOfId } from '@etcd-ts/testkit'

export async function getVersion(member: ClusterMember): Promise<{ etcdcluster: string }> {
  return JSON.parse(await send(member, 'GET', '/version')) as { etcdcluster: string }
}

/** Forwards a proposal to the leader as `follower` would. It is lost if leadership changes. */
export async function forwardProposal(
  follower: ClusterMember,
  leader: ClusterMember,
  proposal: etcdserverpb.InternalRaftRequestInit,
): Promise<void> {
  const { header, version } = await leader.status()
  const message = raftpb.Message.encode({
    type: raftpb.MessageType.MsgProp,
    from: follower.id,
    to: leader.id,
    entries: [{ data: etcdserverpb.InternalRaftRequest.encode(proposal) }],
  })
  const headers = { 'X-Etcd-Cluster-ID': hexOfId(header!.clusterId), 'X-Server-Version': version }
  await send(leader, 'POST', '/raft', headers, message)
}

async function send(
  member: ClusterMember,
  method: string,
  path: string,
  headers: Record<string, string> = {},
  body?: Uint8Array,
): Promise<string> {
  const { caFile, certFile, keyFile } = member.server.tlsFiles!
  const tls = { ca: readFileSync(caFile), cert: readFileSync(certFile), key: readFileSync(keyFile) }
  const sent = request(member.peerUrl + path, { method, headers, ...tls, agent: false }).end(body)
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  const answer = await text(response)
  assert.ok(
    response.statusCode! < 300,
    `${method} ${path} at ${member.name}: ${response.statusCode} ${answer}`,
  )
  return answer
}
