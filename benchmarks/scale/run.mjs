// The process of one run: one case at one size, with one product. It sends its parent a message for each step.
import { cases } from './cases.mjs'
import { fail } from './step.mjs'

const { name, amount, product, command } = JSON.parse(process.argv[2])
const { measure } = cases.find((each) => each.name === name)

process.on('uncaughtException', fail)
process.on('disconnect', () => process.exit(1))
await measure({ name: product, command }, amount)
process.exit()
