import { type ClusterView, highest } from './cluster-view.ts'
import type { Finding } from './finding-types.ts'

/** Reports the members that reject writes for lack of disk space or, if there are none, those that soon may. */
export function diskSpace(view: ClusterView): Finding[] {
  const low = view.responding.flatMap((member) => {
    const { disks = [], report } = member.facts
    const fileBytes = report?.fileBytes ?? 0
    // The data directory comes first. A defragmentation or a received snapshot needs room for a copy there.
    return disks
      .filter((disk, i) => disk.isFull || disk.freeBytes < 2 * disk.reserveBytes + (i === 0 ? fileBytes : 0))
      .map((disk) => ({ ...disk, member }))
  })
  const full = low.filter(({ isFull }) => isFull)
  const named = full.length > 0 ? full : low
  const worst = highest(named, ({ freeBytes }) => -freeBytes)
  if (worst === undefined) return []
  const { path, freeBytes, isFull } = worst
  const members = [...new Set(named.map(({ member }) => member))]
  return [
    { kind: 'diskSpace', severity: isFull ? 'critical' : 'warning', members, remedies: [], path, freeBytes },
  ]
}
