export { AuthStore, ROOT, type Requester } from './auth-store.ts'
export { checkPermission, hasKeys } from './key-ranges.ts'
export { PASSWORD_BYTES_MAX, Passwords } from './passwords.ts'
export type { Client } from './fair-queue.ts'
