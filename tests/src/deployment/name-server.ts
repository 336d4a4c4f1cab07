/**
 * A program for a `PrivateHost`: serves DNS on 127.0.0.1, and ignores queries on 127.0.0.2. Its arguments are records,
 * `NAME=IPV4` or `ARPA_NAME=NAME`. Names that start with `silent` get no response, and those with `slow` a late one.
 * A fallback on 127.0.0.4 immediately resolves every name to its own address.
 */
import { type RemoteInfo, type Socket, createSocket } from 'node:dgram'
import { once } from 'node:events'
import { isIP } from 'node:net'

const HEADER_BYTES = 12
const [TYPE_A, TYPE_PTR] = [1, 12]
const FALLBACK = '127.0.0.4'
const SLOW_MS = 800
const records = new Map(process.argv.slice(2).map((text) => text.split('=') as [string, string]))

function respond(this: Socket, query: Buffer, from: RemoteInfo): void {
  const isFallback = this.address().address === FALLBACK
  const labels: string[] = []
  let at = HEADER_BYTES
  while (query[at] !== 0) labels.push(query.toString('latin1', at + 1, (at += query[at]! + 1)))
  const name = labels.join('.').toLowerCase()
  if (name.startsWith('silent') && !isFallback) return
  const value = isFallback ? FALLBACK : (records.get(name) ?? '')
  const type = isIP(value) === 4 ? TYPE_A : TYPE_PTR
  const data =
    type === TYPE_A
      ? value.split('.').map(Number)
      : `${value}.`.split('.').flatMap((label) => [label.length, ...Buffer.from(label)])
  const count = Number(value !== '' && query[at + 2] === type)
  const header = [...query.subarray(0, 2), 0x85, value === '' ? 0x83 : 0x80, 0, 1, 0, count, 0, 0, 0, 0]
  const record = count === 0 ? [] : [0xc0, HEADER_BYTES, 0, type, 0, 1, 0, 0, 0, 30, 0, data.length, ...data]
  const response = Buffer.from([...header, ...query.subarray(HEADER_BYTES, at + 5), ...record])
  setTimeout(
    () => this.send(response, from.port, from.address),
    name.startsWith('slow') && !isFallback ? SLOW_MS : 0,
  )
}

await once(createSocket('udp4').bind(53, '127.0.0.2'), 'listening')
for (const address of ['127.0.0.1', FALLBACK])
  await once(createSocket('udp4', respond).bind(53, address), 'listening')
console.log('bound')
