/** Sleeps, for tests whose purpose is to act at an arbitrary time. All other tests should wait for an event. */
export function arbitraryMoment(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms))
}
