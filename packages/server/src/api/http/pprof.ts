import { ApiError } from '@etcd-ts/api'
import type { Clock } from '@etcd-ts/platform'
import { type HttpRequesterParts, httpRequester } from '../../state-machine/auth/http-requester.ts'
import type * as profiler from '../profiles/profiler.ts'
import type { HttpRequest, StreamedResponse } from './messages.ts'
import { cancelOnHalfClose, rejectsMethod, sendError, sendOk, targetOf } from './responses.ts'

export type Profiler = typeof profiler

export interface PprofParts extends HttpRequesterParts {
  readonly profiler: Profiler
  readonly clock: Clock
}

const SECONDS_DEFAULT = 30
const SECONDS_MAX = 600

const INDEX = `Profiles for go tool pprof:
/debug/pprof/profile?seconds=${SECONDS_DEFAULT}  the CPU time of the main thread
/debug/pprof/heap                the objects on the JavaScript heap
`

/** Serves `/debug/pprof/`. With authentication enabled, it requires the root role. */
export async function handlePprof(
  parts: PprofParts,
  request: HttpRequest,
  response: StreamedResponse,
): Promise<void> {
  const closed = new AbortController()
  response.on('close', () => closed.abort())
  if (rejectsMethod(request, response, ['GET']) || (await rejectsUser(parts, request, response))) return
  const { pathname, searchParams } = targetOf(request)
  const name = pathname.slice('/debug/pprof/'.length)
  if (name === '') return sendOk(response, 'text/plain; charset=utf-8', INDEX)
  if (name === 'heap') return sendProfile(response, await parts.profiler.heapProfile())
  if (name !== 'profile') return sendError(response, 404, 'Unknown profile')
  const seconds = Number(searchParams.get('seconds') ?? SECONDS_DEFAULT)
  if (!(seconds > 0 && seconds <= SECONDS_MAX))
    return sendError(response, 400, `seconds must be above 0 and at most ${SECONDS_MAX}`)
  cancelOnHalfClose(response)
  const profile = await parts.profiler.cpuProfile(() => parts.clock.sleep(seconds * 1000, closed.signal))
  if (profile === undefined)
    sendError(response, 409, 'Could not enable CPU profiling: cpu profiling already in use')
  else sendProfile(response, profile)
}

async function rejectsUser(
  parts: PprofParts,
  { headers, socket }: HttpRequest,
  response: StreamedResponse,
): Promise<boolean> {
  if (!parts.requesters.isRequired) return false
  try {
    parts.authStore.checkRoot(await httpRequester(parts, { authorization: headers.authorization, socket }))
    return false
  } catch (error) {
    if (!(error instanceof ApiError)) throw error
    sendError(response, 401, `profiles require a user with the root role (${error.message})`)
    return true
  }
}

function sendProfile(response: StreamedResponse, profile: Uint8Array): void {
  response.setHeader('Content-Type', 'application/octet-stream')
  response.end(profile)
}
