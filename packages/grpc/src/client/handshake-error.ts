/** Why TLS handshakes fail, in Go's words, which are what people look for in logs. */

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

/** The text for an alert that the other side of a TLS connection sent; undefined for all other errors. */
export function alertText(error: Error): string | undefined {
  const [, number] = /SSL alert number (\d+)/.exec(error.message) ?? []
  const text = alerts[Number(number)]
  return text && `remote error: tls: ${text}`
}

/** The text for an alert, or for another side that has left or does not speak TLS; undefined for all other errors. */
export function handshakeErrorText(error: Error): string | undefined {
  if (error.message === 'socket hang up') return 'EOF'
  const isPlain = /wrong version number|http request/.test(error.message)
  return isPlain ? 'tls: first record does not look like a TLS handshake' : alertText(error)
}
