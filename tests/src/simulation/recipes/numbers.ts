/** The values of the scenarios: numbers, so that each can be unique, and anything else is malformed. */
import { type Codec, json } from '@etcd-ts/client'
import type { StoredKey } from './store-history.ts'

export const numbers: Codec<number> = json<number, number>({
  '~standard': {
    version: 1,
    vendor: 'simulation',
    validate: (value) => (typeof value === 'number' ? { value } : { issues: [{ message: 'not a number' }] }),
  },
})

export function isValid({ value }: StoredKey): boolean {
  return /^\d+$/.test(value)
}
