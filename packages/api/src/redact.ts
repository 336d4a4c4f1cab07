/** Removes secrets from what the server and the tools print about their own settings. */
import { editDistance } from './edit-distance.ts'

export const REDACTED = '<redacted>'

/**
 * The password ends at the last `@` before the next URL. A port is none, whatever the path or list after it contains. The bounds keep
 * the search linear in a client's text.
 */
const URL_PASSWORD = /(:\/\/[^\s:/"[]{0,256}:)(?!\d{1,5}[/,?])(?:(?!:\/\/)[^\s"]){1,1024}@/g
/** In the value of a setting, the scheme is optional and the password may contain anything. */
const ADDRESS_PASSWORD = /:(?!\/\/|\d{1,5}[/,?]|[\da-f:.]*\])(?:(?!:\/\/).)+@/gs
/** `NAME:PASSWORD`, but neither a URL nor `HOST:PORT`. */
const CREDENTIALS = /^[^\s:/]+:(?!\/\/|\d{1,5}(?:,|$))/
/** In a variable that holds arguments. */
const SECRET_FLAG = /(?:^|\s)--?[\w-]*(?:pass|user|token)/i
const SECRET_NAME = /PASS|PWD|SECRET|CRED|TOKEN|JWT|(?<!WATCH_)KEY/

/** Redacts the password of each URL in any text. */
export function withoutUrlPasswords(text: string): string {
  return text.includes('@') ? text.replace(URL_PASSWORD, `$1${REDACTED}@`) : text
}

/** Redacts the passwords in the value of a setting that may hold addresses, such as `user:password@proxy:3128`. */
export function withoutAddressPasswords(value: string): string {
  return value.includes('@') ? value.replace(ADDRESS_PASSWORD, `:${REDACTED}@`) : value
}

/** Clients ignore the password of an endpoint, but their logs and errors would repeat it. */
export function withoutEndpointPassword(endpoint: string): string {
  if (/^\s*unixs?:/i.test(endpoint)) return endpoint
  return endpoint.replace(/^(\s*(?:https?:\/\/)?[^/:]*:)[^/]+@/i, `$1${REDACTED}@`)
}

/** Redacts what follows the name in `NAME:PASSWORD`. */
export function withoutUserPassword(user: string): string {
  return user.replace(/:.+/s, `:${REDACTED}`)
}

/** The printable value of an unknown flag or variable, whose name may be a misspelling of one that holds a secret. */
export function withoutLikelySecret(name: string, value: string): string {
  const upper = name.toUpperCase()
  const isPassword = upper.split(/[^A-Z]/).some((word) => editDistance(word, 'PASSWORD') <= 2)
  if (value !== '' && (isPassword || SECRET_NAME.test(upper) || SECRET_FLAG.test(value))) return REDACTED
  return upper.includes('USER') || CREDENTIALS.test(value)
    ? withoutUserPassword(value)
    : withoutAddressPasswords(value)
}
