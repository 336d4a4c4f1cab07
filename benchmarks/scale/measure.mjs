// `npm run bench -- --scale`: runs each case at each size, one product at a time, and prints a row after each step.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { cases } from './cases.mjs'
import { publish } from './results.mjs'
import { lineOf, tablesOf } from './table.mjs'

/** Each run has its own process, so that whatever ends it leaves neither servers nor data for the next. */
async function stepsOf(run, command, label, until) {
  const child = fork(new URL('run.mjs', import.meta.url), [JSON.stringify({ ...run, command })])
  const steps = []
  child.on('message', (step) => {
    steps.push(step)
    process.stdout.write(`${label}: ${lineOf(step)}\n`)
    if (step.name === until) child.kill()
  })
  const [code, signal] = await once(child, 'close')
  if (code !== 0 && !child.killed && steps.at(-1)?.failure === undefined)
    steps.push({ name: 'the benchmark', failure: `exited with ${code ?? signal}` })
  return steps
}

const labelOf = ({ name, size, product }) => `${name}, ${size}, ${product}`

/**
 * @param servers one of each product; only its name and command are used
 * @param only selects the runs whose label, such as `keys, tenth, etcd-ts`, contains it
 * @param until the name of the step after which a run ends
 * @returns whether all steps succeeded
 * @throws Error if `only` selects nothing
 */
export async function measureScale(servers, { date, machine, etcd }, { only, until, docs }) {
  // The smaller sizes come first, so that an interrupted benchmark has something of every case.
  const planned = [0, 1].flatMap((i) =>
    cases.flatMap(({ name, sizes }) =>
      servers.map((server) => {
        const [size, amount] = Object.entries(sizes)[i]
        return { server, run: { name, size, amount, product: server.name } }
      }),
    ),
  )
  const selected = planned.filter(({ run }) => labelOf(run).includes(only))
  if (selected.length === 0)
    throw new Error(`--only matches none of:\n${planned.map(({ run }) => labelOf(run)).join('\n')}`)
  const results = []
  for (const { server, run } of selected) {
    const steps = await stepsOf(run, server.command[0], labelOf(run), until)
    const result = { ...run, date, machine, ...(run.product === 'etcd' && { etcd }), steps }
    results.push(result)
    if (docs) publish(result, { isPartial: until !== undefined })
  }
  process.stdout.write(`\n${tablesOf(results)}\n`)
  return results.every(({ steps }) => steps.every(({ failure }) => failure === undefined))
}
