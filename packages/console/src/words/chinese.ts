import { cluster } from './chinese/cluster.ts'
import { failures } from './chinese/failures.ts'
import { frame } from './chinese/frame.ts'
import { keys } from './chinese/keys.ts'
import { leases } from './chinese/leases.ts'
import { users } from './chinese/users.ts'
import { v2 } from './chinese/v2.ts'
import type { Words } from './english.ts'

export const chinese: Words = { ...frame, ...cluster, ...leases, ...users, ...keys, v2, failures }
