import type { Client } from './client.ts'
import type { HttpAnswer } from './transport.ts'

/** A member as the v2 API shows it. */
export interface Member {
  /** Hexadecimal. */
  readonly id: string
  readonly name: string
  readonly peerURLs: readonly string[] | null
  readonly clientURLs: readonly string[] | null
}

/** @throws Error like `Client.do`, or if the response is not a member list */
export async function listMembers(client: Client, signal: AbortSignal): Promise<Member[]> {
  const answer = await client.do({ method: 'GET', path: '/v2/members' }, signal)
  if (answer.status !== 200) throw new Error(`unexpected status code ${answer.status}`)
  const { members } = parseJson(answer) as { members?: Member[] | null }
  return members ?? []
}

/** @throws Error */
export function parseJson({ body }: HttpAnswer): unknown {
  return JSON.parse(body.toString())
}
