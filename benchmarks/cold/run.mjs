// @ts-check
// Runs one case on one server, and sends its figures to measure.mjs. The exit of this process removes all that it has set up.
import { cases } from './cases.mjs'
import { startTrial } from './trial.mjs'

/** @type {{ name: string, setting: import('./trial.mjs').Setting }} */
const { name, setting } = JSON.parse(process.argv[2] ?? '')
process.once('disconnect', () => process.exit(1))
for (const each of cases.filter((other) => other.name === name))
  process.send?.(await each.run(await startTrial(setting, each)), () => process.exit(0))
