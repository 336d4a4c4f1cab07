import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseServerArguments } from '../../common/config/index.ts'
import { hasWeakerPeerPort } from './peer-port.ts'

const CLIENT_CA = '--trusted-ca-file=ca.pem'
const PEER_CA = '--peer-trusted-ca-file=ca.pem'
const NAMES = '--client-cert-allowed-cn=api'
const CRL = '--client-crl-file=crl.pem'

for (const [client, peer, flags, isWeaker] of [
  ['http://0.0.0.0', 'http://0.0.0.0', [], false],
  ['https://0.0.0.0', 'http://0.0.0.0', [], true],
  ['https://0.0.0.0', 'https://0.0.0.0', [], false],
  ['https://0.0.0.0', 'https://0.0.0.0', [CLIENT_CA], true],
  ['https://0.0.0.0', 'https://0.0.0.0', [CLIENT_CA, PEER_CA], false],
  ['https://0.0.0.0', 'http://0.0.0.0', [CLIENT_CA, PEER_CA], true],
  ['https://0.0.0.0', 'http://localhost', [CLIENT_CA], false],
  ['http://127.0.0.1', 'http://10.0.0.1', [], true],
  ['http://[::1]', 'https://10.0.0.1', [PEER_CA], false],
  ['http://127.0.0.1:1,http://10.0.0.1', 'http://10.0.0.1', [], false],
  ['https://0.0.0.0', 'https://0.0.0.0', [CLIENT_CA, PEER_CA, NAMES], true],
  ['https://0.0.0.0', 'https://0.0.0.0', [CLIENT_CA, PEER_CA, NAMES, '--peer-cert-allowed-cn=m'], false],
  ['https://0.0.0.0', 'https://0.0.0.0', [CLIENT_CA, '--peer-trusted-ca-file=peers.pem', NAMES], false],
  ['https://0.0.0.0', 'https://localhost', [CLIENT_CA, PEER_CA, NAMES], false],
  ['https://0.0.0.0', 'https://0.0.0.0', [CLIENT_CA, PEER_CA, CRL], true],
  ['https://0.0.0.0', 'https://0.0.0.0', [CLIENT_CA, PEER_CA, CRL, '--peer-crl-file=crl.pem'], false],
] as const)
  void test(`beside ${client}, ${[peer, ...flags].join(' ')} is ${isWeaker ? '' : 'not '}weaker`, () => {
    const urls = [`--listen-client-urls=${client}:2379`, `--listen-peer-urls=${peer}:2380`]
    const argv = [
      ...urls,
      '--advertise-client-urls=http://m1:2379',
      ...['cert-file', 'key-file', 'peer-cert-file', 'peer-key-file'].map((flag) => `--${flag}=member.pem`),
      ...flags,
    ]
    const parsed = parseServerArguments(argv, {}, () => '')
    assert.ok(parsed.kind !== 'exit')
    assert.equal(hasWeakerPeerPort(parsed.config), isWeaker)
  })
