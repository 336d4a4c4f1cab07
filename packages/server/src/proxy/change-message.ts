import { type Codec, decodeInSteps, encodeInSteps, isComplex } from '@etcd-ts/api'
import type { CallContext } from '@etcd-ts/grpc'
import { type Recursion, Scheduler, type Task, inSteps, systemClock } from '@etcd-ts/platform'
import { Conversions } from '../api/rpc/conversions.ts'

const conversions = new Conversions(new Scheduler(systemClock))

/** Changes a message of `call`, which may be complex, without blocking the proxy. @param gone aborts when the call is cancelled */
export async function changeMessage<Message extends Init, Init>(
  call: CallContext,
  gone: AbortSignal,
  codec: Codec<Message, Init>,
  bytes: Uint8Array,
  change: (message: Message) => Recursion,
): Promise<Uint8Array> {
  function* convert(): Task<Uint8Array> {
    const message = isComplex(codec, bytes) ? yield* decodeInSteps(codec, bytes) : codec.decode(bytes)
    yield* inSteps(change(message))
    return yield* encodeInSteps(codec, message)
  }
  return await conversions.run(call, convert, () => gone)
}
