/** Bugs that tests inject into simulated members. */
import type { Backend } from '@etcd-ts/backend'
import { type Message, MessageType, newMessage } from '@etcd-ts/raft'
import type { MemberPorts } from '@etcd-ts/server'
import type { SimFaults, SimIoCall } from '@etcd-ts/testkit'
import type { ClusterPlant } from './sim-cluster.ts'

/** One of `every` matching calls reports success and does nothing. */
export function lies(matches: (call: SimIoCall) => boolean, every = 1): SimFaults {
  let count = 0
  return (call) => (matches(call) && count++ % every === 0 ? { lies: true } : undefined)
}

/** Passes each backend put through `change`, which returns the value to store, or undefined to drop the put. */
export function puts(change: (bucket: string, key: string, value: Uint8Array) => Uint8Array | undefined): {
  readonly backend: (backend: Backend) => void
} {
  return {
    backend(backend: Backend) {
      const put = backend.put.bind(backend)
      backend.put = (bucket, key, value) => {
        const changed = change(bucket, Buffer.from(key).toString('latin1'), value)
        if (changed !== undefined) put(bucket, key, changed)
      }
    },
  }
}

/** Shifts the consistent index. */
export function moved(value: Uint8Array, by: number): Uint8Array {
  const bytes = Buffer.from(value)
  bytes.writeBigUInt64BE(BigInt(Math.max(0, Number(bytes.readBigUInt64BE()) + by)))
  return bytes
}

/** Lets `sends` intercept a member's messages, and forge responses from its peers. */
export function between(
  sends: (message: Message, receive: (message: Message) => void) => void,
): ClusterPlant {
  return {
    ports: (ports: MemberPorts) => ({
      ...ports,
      openTransport: (options) => {
        const transport = ports.openTransport(options)
        const send = transport.send.bind(transport)
        transport.send = (messages) => {
          for (const message of messages) {
            sends(message, (answer) => ports.clock.soon(() => options.loop.receive(answer)))
          }
          send(messages)
        }
        return transport
      },
    }),
  }
}

/** Leaders believe that every heartbeat is acknowledged. */
export function unasked(): ClusterPlant {
  return between((message, receive) => {
    if (message.type !== MessageType.MsgHeartbeat) return
    receive({
      ...newMessage(MessageType.MsgHeartbeatResp, message.from),
      from: message.to,
      term: message.term,
      context: message.context,
    })
  })
}
