import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import type axe from 'axe-core'
import type { Page } from 'playwright-core'

const axeSource = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')

/** Fails if axe finds an accessibility violation, or if the page is wider than the window. */
export async function assertReadable(page: Page): Promise<void> {
  if (await page.evaluate<boolean>('window.axe === undefined')) await page.evaluate(axeSource)
  // Every rule runs, but describing and transferring the elements that pass is expensive.
  const violations = await page.evaluate<axe.Result[]>(
    'axe.run({ resultTypes: ["violations"] }).then(({ violations }) => violations)',
  )
  const found = violations.map(({ help, nodes }) => ({
    help,
    places: nodes.map(({ target, failureSummary }) => `${target.join(' ')}: ${failureSummary}`),
  }))
  assert.deepEqual(found, [])
  await assertFits(page)
}

/** Fails if the page is wider than the window. */
export async function assertFits(page: Page): Promise<void> {
  // After a resize, the charts follow in the next frame.
  await page.evaluate('new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))')
  const spare = await page.evaluate<number>('innerWidth - document.documentElement.scrollWidth')
  assert(spare >= 0, `the page is ${-spare} px wider than its window`)
}
