import type { Requester } from '@etcd-ts/auth'

/** A user has signed in, as all members learn from the log. */
export interface Authentication {
  readonly user: string
  /** Made up by the member that was asked; empty where tokens are signed. */
  readonly prefix: string
  /** Index of the log entry. */
  readonly index: number
  readonly authRevision: number
}

/** Tokens of the kind that `--auth-token` names. Here are those of a kind that does not exist. */
export abstract class Tokens {
  /** The letters for the next sign-in. */
  newPrefix(): string {
    return ''
  }

  /** Takes in a sign-in from the log. */
  authenticated(_authentication: Authentication): void {}

  /** Makes the token that the user gets. @throws Error when this member cannot make any */
  abstract issue(authentication: Authentication): string | Promise<string>

  /** Who has a token: undefined when nobody has it, as far as this member knows at once. */
  abstract requesterOf(token: string): Requester | undefined

  /** Finds out about a token that this member does not know yet. Undefined when there is nothing to find out. */
  learn(_token: string): Promise<void> | undefined {
    return undefined
  }

  /** A user has got another password, or is gone. */
  userChanged(_user: string): void {}

  /** Anything may have happened to the users: a snapshot has replaced them. */
  usersReplaced(): void {}

  /** Takes all tokens away. */
  clear(): void {}

  /** Writes down what the next run of this member has to know. */
  save(): void {}
}
