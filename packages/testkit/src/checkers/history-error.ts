/** A fault of the store, in words. */
export class HistoryError extends Error {
  override readonly name = 'HistoryError'
}
