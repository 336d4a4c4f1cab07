// `npm run test:long`: the cases and seeds for which CI has no time. It needs the programs that `.ci/run` installs.
// ETCD_TS_SEED sets the first seed, and ETCD_TS_SCALE multiplies the length.
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'

/** Each run multiplies CI's seeds and operations by its `scale`, and adds the cases that CI skips. */
const RUNS = [
  {
    scale: 1,
    patterns: [
      'ctl/golden',
      'mixed/mixed-releases',
      'mixed/release-rules',
      'deployment/docker',
      'deployment/other-systems',
      'package/package.test',
      'crash/full-disk',
    ],
  },
  { scale: 10, patterns: ['corruption/campaign'] },
  {
    scale: 2,
    patterns: [
      'tests/src/hostile/',
      ...['kills', 'partitions', 'remove-leader', 'replace'].map((name) => `/cluster-${name}.test`),
    ],
  },
  { scale: 3, patterns: ['cluster', 'member', 'lease', 'lock'].map((name) => `/${name}-simulation.test`) },
]

const runner = fileURLToPath(new URL('test.mjs', import.meta.url))
let failed = 0
for (const { scale, patterns } of RUNS) {
  const env = {
    ...process.env,
    CI: 'true',
    ETCD_TS_SCALE: String(scale * Number(process.env.ETCD_TS_SCALE || 1)),
  }
  if (spawnSync(process.execPath, [runner, ...patterns], { env, stdio: 'inherit' }).status !== 0) failed++
}
console.log(`${RUNS.length - failed} of ${RUNS.length} runs passed`)
process.exitCode = failed === 0 ? 0 : 1
