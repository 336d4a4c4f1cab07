export type { Salvage } from './repair/lost-rows.ts'
export { repairDatabase } from './repair/repair-database.ts'
export { SelfHealing } from './self-healing.ts'
