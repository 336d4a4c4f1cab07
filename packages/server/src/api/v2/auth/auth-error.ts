/** A rejected operation on v2 users or roles. The message is etcd's. */
export class V2AuthError extends Error {
  readonly status: number

  constructor(status: number, text: string) {
    super(`auth: ${text}`)
    this.status = status
  }
}
