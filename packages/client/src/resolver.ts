/** A promise, and the function that resolves it: half of `Promise.withResolvers`, which Node 20 lacks. */
export function withResolver<Value>(): {
  readonly promise: Promise<Value>
  readonly resolve: (value: Value) => void
} {
  let resolve: (value: Value) => void = () => undefined
  const promise = new Promise<Value>((given) => {
    resolve = given
  })
  return { promise, resolve }
}
