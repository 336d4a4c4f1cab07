// Commits to the data file in its argument without a pause, until it is killed or its parent exits.
import { systemClock } from '@etcd-ts/platform'
import { openLmdbBackend } from '../lmdb/store.ts'

const ROWS = 30_000

const backend = openLmdbBackend({
  path: process.argv[2]!,
  clock: systemClock,
  isSynced: false,
  onWriteFailed: () => process.exit(1),
})
process.once('disconnect', () => process.exit())
const put = (row: number, round: number): void =>
  backend.put('key', Buffer.from(`${row}`.padStart(5, '0')), Buffer.alloc(200, round))
for (let row = 0; row < ROWS; row++) put(row, 0)
await backend.commit()
process.send!('ready')
for (let round = 1; ; round++) {
  for (let row = 0; row < ROWS; row += ROWS / 10) put(row, round)
  await backend.commit()
}
