// Generates the visits that a set of routes gets.
import type { SeededRandom } from '@etcd-ts/testkit'
import { type Header, oddBodies, oddHeaders, oddMethods, oddSuffixes } from './odd-values.ts'
import type { Route } from './routes.ts'
import { type Visit, exits, stages } from './visit.ts'

/** The extreme bodies that share a connection. */
const BATCH = 16
const PIPELINED = 5
/** Generous: on a busy machine, a client that left early would cancel its calls, and their responses would go unchecked. */
const ANSWER_MS = 60_000
/** For calls that may never end. */
const WAITING_MS = 3000

/** Typical requests, whose responses are read to the end. */
export function plainVisit({ protocol, method, path, typical }: Route, requests = 1): Visit {
  const bodies = Array.from({ length: requests }, () => typical)
  return {
    protocol,
    method,
    path,
    headers: [],
    bodies,
    staysOpen: false,
    stage: 'ended',
    exit: 'close',
    cut: 0,
  }
}

/** Every extreme value of every field of every route. */
export function extremeVisits(routes: readonly Route[]): Visit[] {
  return routes.flatMap((route) =>
    Array.from({ length: Math.ceil(route.extremes.length / BATCH) }, (_, i) => ({
      ...plainVisit(route),
      bodies: route.extremes.slice(i * BATCH, (i + 1) * BATCH),
      patienceMs: route.isAnswered ? ANSWER_MS : WAITING_MS,
    })),
  )
}

/** Every odd header over every protocol. */
export function oddHeaderVisits(routes: readonly Route[], random: SeededRandom): Visit[] {
  return [...new Set(routes.map(({ protocol }) => protocol))].flatMap((protocol) => {
    const choices = routes.filter((route) => route.protocol === protocol)
    return oddHeaders.map((header): Visit => ({
      ...plainVisit(random.pick(choices)),
      headers: [header],
      stage: 'responding',
    }))
  })
}

/** Typical requests to every route, abandoned at every stage. */
export function abandonedVisits(routes: readonly Route[], random: SeededRandom): Visit[] {
  return routes.flatMap((route) =>
    stages.map((stage) => ({
      ...plainVisit(route, random.pick([1, PIPELINED])),
      staysOpen: random.chance(route.isStream ? 0.5 : 0.1),
      stage,
      exit: random.pick(exits),
      cut: random.fraction(),
    })),
  )
}

/** Any combination of oddities. */
export function randomVisit(route: Route, random: SeededRandom): Visit {
  const { method, path, typical, extremes } = route
  const extreme = (): Buffer => (extremes.length > 0 ? random.pick(extremes) : typical)
  const body = random.weighted([
    [3, () => typical],
    [3, extreme],
    // Protobuf merges the two, and JSON takes them as a stream.
    [3, () => Buffer.concat([extreme(), extreme()])],
    [1, () => random.pick(oddBodies)],
  ])
  const headers: Header[] = []
  while (random.chance(0.25)) headers.push(random.pick(oddHeaders))
  if (random.chance(0.2)) headers.push(['grpc-timeout', `${random.below(20)}m`])
  return {
    protocol: route.protocol,
    method: random.chance(0.1) ? random.pick(oddMethods) : method,
    path: random.chance(route.protocol === 'gRPC' ? 0.05 : 0.3) ? path + random.pick(oddSuffixes) : path,
    headers,
    bodies: Array.from({ length: random.between(1, PIPELINED) }, body),
    staysOpen: random.chance(0.3),
    stage: random.chance(0.3) ? 'ended' : random.pick(stages),
    exit: random.pick(exits),
    cut: random.fraction(),
  }
}

export function shuffled<T>(items: readonly T[], random: SeededRandom): T[] {
  return items
    .map((item) => ({ item, place: random.fraction() }))
    .toSorted((a, b) => a.place - b.place)
    .map(({ item }) => item)
}
