import type { Client } from './client.ts'
import type { HttpResponse } from './transport.ts'

export interface Member {
  /** Hexadecimal. */
  readonly id: string
  readonly name: string
  readonly peerURLs: readonly string[] | null
  readonly clientURLs: readonly string[] | null
}

/** @throws Error like `Client.do`, or if the response is not a member list */
export async function listMembers(client: Client, signal: AbortSignal): Promise<Member[]> {
  const response = await client.do({ method: 'GET', path: '/v2/members' }, signal)
  if (response.status !== 200) throw new Error(`unexpected status code ${response.status}`)
  const { members } = parseJson(response) as { members?: Member[] | null }
  return members ?? []
}

export function parseJson({ body }: HttpResponse): unknown {
  return JSON.parse(body.toString())
}
