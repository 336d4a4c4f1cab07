// `npm run test:long`: the seeded searches for rare bugs, with more seeds than CI has time for, and the migrations with all
// releases of etcd, which `.ci/run` installs. They take about ten minutes on two CPUs.
// ETCD_TS_SEED sets the first seed, and ETCD_TS_SCALE multiplies the length.
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'

const SEARCHES = [
  { scale: 3, patterns: ['tests/src/hostile/'] },
  { scale: 1, patterns: ['mixed/mixed-releases'] },
  { scale: 3, patterns: ['cluster', 'member', 'lease', 'lock'].map((name) => `/${name}-simulation.test`) },
]

const runner = fileURLToPath(new URL('test.mjs', import.meta.url))
for (const { scale, patterns } of SEARCHES) {
  const env = {
    ...process.env,
    CI: 'true',
    ETCD_TS_SCALE: String(scale * Number(process.env.ETCD_TS_SCALE || 1)),
  }
  if (spawnSync(process.execPath, [runner, ...patterns], { env, stdio: 'inherit' }).status !== 0)
    process.exitCode = 1
}
