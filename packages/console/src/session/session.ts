/**
 * Who uses the console. Without authentication nobody asks. With it one signs in; the name and the password stay in the memory of
 * the page, which gets itself a new token whenever the old one has ended.
 */
import { signal } from '@preact/signals'
import type { Etcd } from '@etcd-ts/client/web'
import { connect, type Connection } from './connection.ts'

export interface Session extends Connection {
  /** Undefined where nobody has signed in. */
  readonly user: string | undefined
}

export const session = signal<Session>({ ...connect(), user: undefined })

/** Whether somebody has to sign in before the page can go on. */
export const isSignInNeeded = signal(false)

/** Calls that wait until somebody has signed in. */
let waiting: (() => void)[] = []

const NEEDS_USER: ReadonlySet<string> = new Set([
  'userEmpty',
  'authFailed',
  'invalidAuthToken',
  'unauthenticated',
])

export function needsUser(error: unknown): boolean {
  return error instanceof Error && 'reason' in error && NEEDS_USER.has(String(error.reason))
}

/**
 * Makes a call as the user of the page. Where the member wants to know who that is, the page asks, and the call is made again: so
 * nothing is lost that was typed before a session ended.
 */
export async function ask<Answer>(
  call: (etcd: Etcd, connection: Connection) => Promise<Answer>,
): Promise<Answer> {
  for (;;) {
    const asked = session.peek()
    try {
      return await call(asked.etcd, asked)
    } catch (error) {
      if (!needsUser(error)) throw error
      // Otherwise somebody has signed in meanwhile.
      if (asked === session.peek()) await signedIn()
    }
  }
}

/** Asks who uses the page, and waits for the answer. */
export function signedIn(): Promise<void> {
  isSignInNeeded.value = true
  return new Promise((resolve) => waiting.push(resolve))
}

/** @throws EtcdError `authFailed` for a wrong name or password */
export async function signIn(name: string, password: string): Promise<void> {
  const connection = connect({ name, password }, session.peek())
  try {
    // Any call of the user's own will do: it gets the token, from another member if need be.
    await connection.etcd.users.roles(name)
  } catch (error) {
    await connection.etcd.close()
    throw error
  }
  change({ ...connection, user: name })
  isSignInNeeded.value = false
  for (const go of waiting) go()
  waiting = []
}

/** Goes on without a user, where authentication has been turned off. */
export function goOnWithoutUser(): void {
  change({ ...connect(undefined, session.peek()), user: undefined })
}

/** Begins anew, so that nothing of the user stays in the page. */
export function signOut(): void {
  location.reload()
}

function change(next: Session): void {
  const { etcd } = session.peek()
  session.value = next
  etcd.close().catch(() => undefined) // its calls are over either way
}
