export type { Lease } from './lease.ts'
export type { LeaseTable } from './lease-table.ts'
export { Lessor, type LessorOptions, type Renewal, minTtlSeconds } from './lessor.ts'
