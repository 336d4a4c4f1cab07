// One client of one kind under load, in a process of its own. Usage: node benchmarks/client-load.mjs KIND PORT SECONDS
// Prints calls a second and the client's CPU time per call, for gets and for puts, as JSON.
import { etcdserverpb } from '@etcd-ts/api'

const [, , kind, port, seconds] = process.argv
const IN_FLIGHT = 100
const KEYS = 1000
const value = 'x'.repeat(256)

/** `get` and `put` of each kind, as its users would write them. */
const kinds = {
  async 'etcd-ts'() {
    const { Etcd } = await import('@etcd-ts/client')
    const etcd = new Etcd(`127.0.0.1:${port}`)
    return { get: (key) => etcd.get(key), put: (key) => etcd.put(key, value) }
  },
  async etcd3() {
    const { Etcd3 } = await import('etcd3')
    const etcd = new Etcd3({ hosts: `http://127.0.0.1:${port}` })
    return { get: (key) => etcd.get(key).string(), put: (key) => etcd.put(key).value(value) }
  },
  async '@grpc/grpc-js'() {
    const grpc = await import('@grpc/grpc-js')
    const { Range, Put } = etcdserverpb.KVService
    const client = new grpc.default.Client(`127.0.0.1:${port}`, grpc.default.credentials.createInsecure())
    const call = (method, request) =>
      new Promise((resolve, reject) => {
        const [encode, decode] = [
          (message) => Buffer.from(method.request.encode(message)),
          (bytes) => method.response.decode(bytes),
        ]
        client.makeUnaryRequest(method.path, encode, decode, request, (error, answer) =>
          error ? reject(error) : resolve(answer),
        )
      })
    return {
      async get(key) {
        const { kvs } = await call(Range, { key: Buffer.from(key) })
        return kvs[0]?.value.toString()
      },
      put: (key) => call(Put, { key: Buffer.from(key), value: Buffer.from(value) }),
    }
  },
}

async function load(call, forSeconds) {
  let calls = 0
  const until = performance.now() + forSeconds * 1000
  const work = async () => {
    while (performance.now() < until) await call(`client/${calls++ % KEYS}`)
  }
  const cpu = process.cpuUsage()
  const began = performance.now()
  await Promise.all(Array.from({ length: IN_FLIGHT }, work))
  const { user, system } = process.cpuUsage(cpu)
  return { rate: (calls * 1000) / (performance.now() - began), cpuUsPerCall: (user + system) / calls }
}

const { get, put } = await kinds[kind]()
// Also fills the keys, and lets V8 compile what is hot.
await load(put, 1)
await load(get, 1)
const results = { get: await load(get, Number(seconds)), put: await load(put, Number(seconds)) }
process.stdout.write(JSON.stringify(results), () => process.exit(0))
