/** The fields of the options that the clients for Node and for browsers share. */
import { dataShape } from './shape.ts'

const CREDENTIALS = dataShape<Record<'username' | 'password' | 'token' | 'name', string>>('credentials', {
  username: 'string',
  password: 'string',
  token: 'string',
  name: 'string',
})

export const COMMON_SETTINGS = {
  endpoints: 'array',
  credentials: CREDENTIALS,
  onRetry: 'function',
  clock: 'any',
} as const
