/**
 * Owns resources, and runs the callbacks given to `after` when it ends. A `TestContext` is a scope; for a resource
 * that a file or suite shares, pass `{ after }` with the `after` of node:test.
 */
export interface Scope {
  after(free: () => void | Promise<void>): void
}

type Free = () => void | Promise<void>

const stacks = new WeakMap<Scope, Free[]>()

/**
 * Releases a resource when `scope` ends, newest first. (node:test runs hooks oldest first, which would remove a
 * directory before the server that writes to it.) All resources are released even if one fails; the first error is
 * then thrown.
 */
export function freeAfter(scope: Scope, free: Free): void {
  const stack = stacks.get(scope)
  if (stack !== undefined) {
    stack.push(free)
    return
  }
  const newStack = [free]
  stacks.set(scope, newStack)
  scope.after(async () => {
    const failures: unknown[] = []
    for (let next = newStack.pop(); next !== undefined; next = newStack.pop()) {
      try {
        await next()
      } catch (error) {
        failures.push(error)
      }
    }
    stacks.delete(scope)
    if (failures.length > 0) throw failures[0]
  })
}

/**
 * A scope that is ended explicitly. For resources that a `before` hook creates, register `after(() => scope.end())`.
 */
export class ManualScope implements Scope {
  readonly #frees: Free[] = []

  after(free: Free): void {
    this.#frees.push(free)
  }

  async end(): Promise<void> {
    for (const free of this.#frees.splice(0)) await free()
  }
}
