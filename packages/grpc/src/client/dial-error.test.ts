import assert from 'node:assert/strict'
import test from 'node:test'
import { dialErrorMessage, lostMessage } from './dial-error.ts'

for (const { name, error, text } of [
  {
    name: 'a refused connection',
    error: { code: 'ECONNREFUSED', syscall: 'connect', address: '::1', port: 2379 },
    text: 'connection error: desc = "transport: Error while dialing: dial tcp [::1]:2379: connect: connection refused"',
  },
  {
    name: 'a missing socket file',
    error: { code: 'ENOENT', syscall: 'connect', address: 'localhost:1' },
    text: 'connection error: desc = "transport: Error while dialing: dial unix localhost:1: connect: no such file or directory"',
  },
  {
    name: 'an unknown host',
    error: { code: 'ENOTFOUND', syscall: 'getaddrinfo', hostname: 'nowhere.invalid' },
    text: 'connection error: desc = "transport: Error while dialing: dial tcp: lookup nowhere.invalid: no such host"',
  },
  {
    name: 'an untrusted certificate',
    error: { code: 'ERR_TLS_CERTIFICATE_REJECTED', message: 'x509: certificate signed by unknown authority' },
    text: 'connection error: desc = "transport: authentication handshake failed: tls: failed to verify certificate: x509: certificate signed by unknown authority"',
  },
  {
    name: 'a certificate that the server rejects',
    error: {
      code: 'ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE',
      message:
        '80:error:0A000412:SSL routines:ssl3_read_bytes:sslv3 alert bad certificate:x.c:1601:SSL alert number 42\n',
    },
    text: 'connection error: desc = "transport: authentication handshake failed: remote error: tls: bad certificate"',
  },
  {
    name: 'a server without TLS',
    error: {
      code: 'EPROTO',
      syscall: 'write',
      message: 'write EPROTO 80:error:0A00010B:SSL routines:ssl3_get_record:wrong version number:x.c:350:\n',
    },
    text: 'connection error: desc = "transport: authentication handshake failed: tls: first record does not look like a TLS handshake"',
  },
  {
    name: 'a connection cut before the preface',
    error: { code: 'ECONNRESET', syscall: 'read' },
    text: 'connection error: desc = "error reading server preface: connection reset by peer"',
  },
])
  void test(`${name} is told in grpc-go's words`, () =>
    assert.equal(dialErrorMessage(Object.assign(new Error('x'), error)), text))

void test("a lost connection is told in grpc-go's words", () =>
  assert.equal(
    lostMessage(Object.assign(new Error('x'), { code: 'ECONNRESET' })),
    'error reading from server: connection reset by peer',
  ))
