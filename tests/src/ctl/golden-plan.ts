// Assigns the recorded cases to combinations of client and server.
import { inCi } from '@etcd-ts/testkit'
import {
  type Pair,
  expectedDifferences,
  families,
  familiesWithoutCtl,
  signedInFamilies,
  usualFamilies,
} from './golden-differences.ts'
import { type Case, type SignedIn, canHaveUsers } from './golden-users.ts'

/** The cases of one family that one combination replays. */
export interface Repetition {
  readonly family: string
  readonly pair: Pair
  /** Undefined without authentication. */
  readonly user?: SignedIn
  readonly cases: readonly Case[]
}

const OURS: Pair = 'our etcdctl, our etcd'
const MIXED: readonly Pair[] = ['our etcdctl, real etcd', 'real etcdctl, our etcd']

const asked = process.env['ETCD_TS_GOLDEN']
const isQuick = asked === undefined && !inCi

/** The families that this run replays. */
export const chosenFamilies = isQuick
  ? usualFamilies
  : families.filter((family) => asked === undefined || asked === 'all' || asked.split(',').includes(family))

/** The user that replays a family a second time in this run, if any. */
function userOf(family: string): SignedIn | undefined {
  return isQuick ? undefined : signedInFamilies[family]
}

/** Whether some step of a case is compared for one pair and not for another. */
function dependsOnPair({ id }: Case): boolean {
  return expectedDifferences.some(
    ({ pairs, steps }) => pairs !== undefined && steps.some((step) => step.split(' ')[0] === id),
  )
}

/**
 * The combinations that replay a case without authentication.
 *
 * With `CI=true`, each case covers both our etcdctl and our server in as few runs as possible. The two could share a bug,
 * so each also runs against etcd's counterpart: over TLS, in every case that runs twice anyway, and once per family.
 *
 * @param index the case's position in its family
 */
function pairsOf(family: string, recorded: Case, index: number): readonly Pair[] {
  if (isQuick || familiesWithoutCtl.includes(family)) return [OURS]
  if (!inCi) return [OURS, ...MIXED]
  if (index === 0 || recorded.server?.tls === true || dependsOnPair(recorded)) return MIXED
  const runsWithUser = userOf(family) !== undefined && canHaveUsers(recorded)
  return runsWithUser ? [MIXED[index % MIXED.length]!] : [OURS]
}

/** @param cases all cases of the family */
export function repetitionsOf(family: string, cases: readonly Case[]): Repetition[] {
  const repetitions: Repetition[] = [OURS, ...MIXED].map((pair) => ({
    family,
    pair,
    cases: cases.filter((recorded, index) => pairsOf(family, recorded, index).includes(pair)),
  }))
  const user = userOf(family)
  if (user !== undefined) repetitions.push({ family, pair: OURS, user, cases: cases.filter(canHaveUsers) })
  return repetitions.filter((repetition) => repetition.cases.length > 0)
}
