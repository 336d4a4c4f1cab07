// Preloaded into a process under test, before the program; see clock-steps.ts.
const periodMs = Number(process.env['TESTKIT_CLOCK_STEP_MS'])
const HOUR_MS = 3_600_000
const WallClock = Date

/** Cycles through an hour behind, correct, and an hour ahead. */
function offsetMs(): number {
  return ((Math.floor(performance.now() / periodMs) % 3) - 1) * HOUR_MS
}

globalThis.Date = new Proxy(WallClock, {
  construct: (target, values: unknown[]) =>
    Reflect.construct(target, values.length === 0 ? [target.now() + offsetMs()] : values) as object,
  get: (target, name) =>
    name === 'now' ? () => target.now() + offsetMs() : (Reflect.get(target, name) as unknown),
})
