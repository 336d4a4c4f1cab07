/** A watch event, without the value. */
export interface KeyEvent {
  readonly key: string
  readonly revision: number
  readonly version: number
  readonly type: 'created' | 'changed' | 'deleted'
  /** When the page received the event, in Unix milliseconds. Undefined for older ones: etcd stores no times. */
  readonly atMs: number | undefined
}
