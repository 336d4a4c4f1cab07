// The alert rules in examples/monitoring, checked against a member, the manual and Prometheus.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { ServerProcess, findProgram, repositoryRoot, skipWithout } from '@etcd-ts/testkit'
import { parse } from 'yaml'
import { Scrape } from './scrape.ts'

const directory = join(repositoryRoot, 'examples', 'monitoring')
const rules = readFileSync(join(directory, 'alerts.yml'), 'utf8')
const cases = readFileSync(join(directory, 'alerts.test.yml'), 'utf8')
const page = readFileSync(join(repositoryRoot, 'docs', 'operations', 'monitoring.md'), 'utf8')

function matches(text: string, pattern: RegExp): string[] {
  return [...new Set(text.match(pattern))].sort()
}

void test('every alert has a test case and a row in the manual', () => {
  const alerts = matches(rules, /(?<=- alert: )\w+/g)
  assert.notEqual(alerts.length, 0)
  assert.deepEqual(matches(cases, /(?<=alertname=")\w+/g), alerts)
  assert.deepEqual(matches(page, /(?<=^\| `)Etcd\w+/gm), alerts)
})

interface Rule {
  readonly alert: string
  readonly for?: string
  readonly labels: { readonly severity: string }
}

void test("the manual states each alert's severity and duration", () => {
  const { groups } = parse(rules) as { groups: { rules: Rule[] }[] }
  for (const rule of groups.flatMap((group) => group.rules)) {
    const [above = '', rest = ''] = page.split(`\n| \`${rule.alert}\` |`)
    const severity = above
      .match(/(?<=^### ).*/gm)
      ?.at(-1)
      ?.toLowerCase()
    assert.equal(severity, rule.labels.severity, rule.alert)
    const minutes = /^[^|]*\bfor (\d+) minute/i.exec(rest)?.[1]
    assert.equal(minutes && `${minutes}m`, rule.for, rule.alert)
  }
})

void test('a member exports every metric that the rules and the manual name', async (t) => {
  const member = await ServerProcess.start(t)
  const scrape = await Scrape.of(`${member.clientUrl}/metrics`)
  const missing = matches(rules + page, /\b(?:etcd|grpc_server|nodejs|process)_\w+/g)
    .filter((name) => process.platform === 'linux' || !name.endsWith('_fds'))
    .filter((name) => !scrape.types.has(scrape.familyOf(name)))
  assert.deepEqual(missing, [])
})

const promtool = findProgram('promtool')

void test(
  'promtool accepts the rules, and each alert fires',
  { skip: skipWithout(promtool, 'promtool') },
  () => {
    for (const args of [
      ['check', 'rules', 'alerts.yml'],
      ['test', 'rules', 'alerts.test.yml'],
    ]) {
      const { status, stdout, stderr } = spawnSync(promtool!, args, { cwd: directory, encoding: 'utf8' })
      assert.equal(status, 0, stdout + stderr)
    }
  },
)
