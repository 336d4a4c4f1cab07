/** A safety property of Raft is violated. */
export class Violation extends Error {
  override readonly name = 'Violation'
}
