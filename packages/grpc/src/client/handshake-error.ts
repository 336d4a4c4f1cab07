/** Formats TLS handshake failures as Go does, because etcd's users search their logs for those texts. */

/** TLS alerts (RFC 8446 section 6.2). */
const alerts: Readonly<Record<number, string>> = {
  40: 'handshake failure',
  42: 'bad certificate',
  43: 'unsupported certificate',
  44: 'revoked certificate',
  45: 'expired certificate',
  46: 'unknown certificate',
  48: 'unknown certificate authority',
  49: 'access denied',
  70: 'protocol version not supported',
  80: 'internal error',
  112: 'unrecognized name',
  116: 'certificate required',
  120: 'no application protocol',
}

/** Go's text for a TLS alert from the peer, or undefined for any other error. */
export function alertText(error: Error): string | undefined {
  const [, number] = /SSL alert number (\d+)/.exec(error.message) ?? []
  const text = alerts[Number(number)]
  return text && `remote error: tls: ${text}`
}

/** Go's text for a TLS alert, a disconnect, or a peer that does not speak TLS. Undefined for any other error. */
export function handshakeErrorText(error: Error): string | undefined {
  if (error.message === 'socket hang up') return 'EOF'
  const isPlain = /wrong version number|http request/.test(error.message)
  return isPlain ? 'tls: first record does not look like a TLS handshake' : alertText(error)
}
