/** The texts of the console in English, by page. `chinese.ts` must have the same keys, which the compiler and a test enforce. */
import { cluster } from './english/cluster.ts'
import { failures } from './english/failures.ts'
import { frame } from './english/frame.ts'
import { keys } from './english/keys.ts'
import { leases } from './english/leases.ts'
import { users } from './english/users.ts'
import { v2 } from './english/v2.ts'

export type Words = typeof english

export const english = { ...frame, ...cluster, ...leases, ...users, ...keys, v2, failures }
