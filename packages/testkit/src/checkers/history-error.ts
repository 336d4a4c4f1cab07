/** A history that violates one of the store's guarantees. */
export class HistoryError extends Error {
  override readonly name = 'HistoryError'
}
