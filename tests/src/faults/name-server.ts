/** A name server for the members' host names. The format is that of RFC 1035, section 4.1. */
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { BRIDGE_ADDRESS, type Member } from './cluster.ts'
import { shell } from './sandbox.ts'

const HEADER_BYTES = 12
const TYPE_A = 1
const AUTHORITATIVE_RESPONSE = 0x8580
/** A pointer to the question's name, type A, class IN, a TTL of 0, and the length of an address. */
const ANSWER_PREFIX = [0xc0, HEADER_BYTES, 0, TYPE_A, 0, 1, 0, 0, 0, 0, 0, 4]

/** Makes it the name server of this mount namespace. @returns the names that get no response, for the caller to change */
export async function serveNames(members: readonly Member[]): Promise<Set<string>> {
  const silentNames = new Set<string>()
  const socket = createSocket('udp4', (query, sender) => {
    const labels = []
    let at = HEADER_BYTES
    for (; query[at]! > 0; at += query[at]! + 1)
      labels.push(query.toString('latin1', at + 1, at + 1 + query[at]!))
    const name = labels.join('.').toLowerCase()
    if (silentNames.has(name)) return
    const answers = members
      .filter(({ hostname }) => hostname === name && query.readUInt16BE(at + 1) === TYPE_A)
      .map(({ address }) => Buffer.from([...ANSWER_PREFIX, ...address.split('.').map(Number)]))
    const response = Buffer.concat([query.subarray(0, at + 5), ...answers]).fill(0, 6, HEADER_BYTES)
    response.writeUInt16BE(AUTHORITATIVE_RESPONSE, 2)
    response.writeUInt16BE(answers.length, 6)
    socket.send(response, sender.port, sender.address)
  })
  await once(socket.bind(53, BRIDGE_ADDRESS), 'listening')
  await shell(
    `echo nameserver ${BRIDGE_ADDRESS} > /run/resolv.conf`,
    // With systemd-resolved, the file is a link into /run, which is private and empty here.
    'file=$(readlink -m /etc/resolv.conf)',
    'case $file in /run/*) mkdir -p "${file%/*}"; touch "$file";; esac',
    'mount --bind /run/resolv.conf "$file"',
  )
  return silentNames
}
