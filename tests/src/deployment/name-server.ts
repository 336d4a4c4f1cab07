/**
 * A program for a `PrivateHost`: serves DNS on 127.0.0.1, and ignores queries on 127.0.0.2. Its arguments are records,
 * `NAME=IPV4` or `ARPA_NAME=NAME`. Names that start with `silent` get no response.
 */
import { createSocket } from 'node:dgram'
import { isIP } from 'node:net'

const HEADER_BYTES = 12
const [TYPE_A, TYPE_PTR] = [1, 12]
const records = new Map(process.argv.slice(2).map((text) => text.split('=') as [string, string]))

const server = createSocket('udp4', (query, from) => {
  const labels: string[] = []
  let at = HEADER_BYTES
  while (query[at] !== 0) labels.push(query.toString('latin1', at + 1, (at += query[at]! + 1)))
  const name = labels.join('.').toLowerCase()
  if (name.startsWith('silent')) return
  const value = records.get(name) ?? ''
  const type = isIP(value) === 4 ? TYPE_A : TYPE_PTR
  const data =
    type === TYPE_A
      ? value.split('.').map(Number)
      : `${value}.`.split('.').flatMap((label) => [label.length, ...Buffer.from(label)])
  const count = Number(value !== '' && query[at + 2] === type)
  const header = [...query.subarray(0, 2), 0x85, value === '' ? 0x83 : 0x80, 0, 1, 0, count, 0, 0, 0, 0]
  const record = count === 0 ? [] : [0xc0, HEADER_BYTES, 0, type, 0, 1, 0, 0, 0, 30, 0, data.length, ...data]
  server.send(
    Buffer.from([...header, ...query.subarray(HEADER_BYTES, at + 5), ...record]),
    from.port,
    from.address,
  )
})
createSocket('udp4').bind(53, '127.0.0.2', () => server.bind(53, '127.0.0.1', () => console.log('bound')))
