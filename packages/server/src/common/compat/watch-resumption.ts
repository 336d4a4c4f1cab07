import type { Metadata } from '@etcd-ts/grpc'
import { isAtLeast } from './version.ts'

/** Whether the caller is etcd's Go client from 3.5 on, which gets a new token before it resumes its watchers. */
export function isRenewingGoClient(metadata: Metadata): boolean {
  return isAtLeast(`${metadata.get('client-api-version')}.0`, 5)
}
