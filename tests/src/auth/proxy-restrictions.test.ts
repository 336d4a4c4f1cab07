import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { makeTempDir, repositoryRoot } from '@etcd-ts/testkit'

for (const [command, flags, stderr] of [
  ['grpc-proxy', '--auto-tls --client-crl-file=crl.pem', /needs --trusted-ca-file/],
  ['grpc-proxy', '--auto-tls --trusted-ca-file=ca.crt', /needs --cert-file/],
  ['grpc-proxy', '--tls-min-version=TLS1.3', /needs --cert-file/],
  ['grpc-proxy', '--listen-cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256', /needs --cert-file/],
  ['gateway', '--trusted-ca-file=ca.crt', /remove --trusted-ca-file/],
] as const) {
  void test(`etcd ${command} does not start with ${flags}, which it would not enforce`, (t) => {
    const args = [
      command,
      'start',
      '--listen-addr=127.0.0.1:0',
      '--endpoints=127.0.0.1:1',
      ...flags.split(' '),
    ]
    const options = { cwd: makeTempDir(t), signal: t.signal }
    return assert.rejects(promisify(execFile)(join(repositoryRoot, 'bin/etcd'), args, options), {
      code: 1,
      stderr,
    })
  })
}
