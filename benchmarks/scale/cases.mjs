// The cases. Each has two sizes, and `measure(product, size)` takes one product through its steps.
import { VALUE_BYTES, measureHistory } from './history.mjs'
import { measureLeases } from './leases.mjs'
import { measureRoundTrip } from './round-trip.mjs'
import { measureKeys } from './store.mjs'
import { measureWatchers } from './watchers.mjs'

const LARGE_VALUE_BYTES = 16_000

const tenthAndFull = (full) => ({ tenth: Math.ceil(full / 10), full })

export const cases = [
  {
    name: 'watchers',
    title: '100,000 watchers on 5,000 connections',
    sizes: tenthAndFull(100_000),
    measure: measureWatchers,
  },
  {
    name: 'round trip',
    title: 'three distant members',
    sizes: { '20 ms': 20, '100 ms': 100 },
    measure: measureRoundTrip,
  },
  {
    name: 'leases',
    title: '500,000 leases with one key each',
    sizes: tenthAndFull(500_000),
    measure: measureLeases,
  },
  {
    name: 'history',
    title: 'one member with values of 6,000 bytes',
    sizes: { '100,000 keys': 100_000, '1 GiB': Math.ceil(2 ** 30 / VALUE_BYTES) },
    measure: measureHistory,
  },
  {
    name: 'data',
    title: '8 GiB in values of 16,000 bytes',
    sizes: tenthAndFull(Math.ceil(2 ** 33 / LARGE_VALUE_BYTES)),
    measure: (product, keys) => measureKeys(product, { keys, valueBytes: LARGE_VALUE_BYTES, perTxn: 64 }),
  },
  {
    name: 'keys',
    title: 'ten million keys with values of 32 bytes',
    sizes: tenthAndFull(10_000_000),
    measure: (product, keys) => measureKeys(product, { keys, valueBytes: 32, perTxn: 2000 }),
  },
]
