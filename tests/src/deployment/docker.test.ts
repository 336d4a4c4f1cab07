// Runs the steps of the Dockerfile without Docker: each stage is a directory, which is put before the absolute paths in its
// commands, and this machine's Node stands for the base image. netns.test.ts runs the commands of compose.yaml.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { chmodSync, cpSync, existsSync, mkdirSync, readFileSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { test } from 'node:test'
import {
  type Scope,
  eventually,
  isScaled,
  longCase,
  makeTempDir,
  repositoryRoot,
  skipWithout,
} from '@etcd-ts/testkit'
import { PrivateHost, missingForPrivateHost } from './private-host.ts'

/** The id of the base image's user `node`. */
const NODE_USER = 1000
const WAIT_MS = 120_000

const missing = missingForPrivateHost()
const options = { skip: isScaled && skipWithout(missing === undefined, missing ?? ''), ...longCase() }

const read = (name: string): string => readFileSync(join(repositoryRoot, name), 'utf8')
const linesOf = (text: string): string[] => text.split('\n').filter((line) => /^[^#]/.test(line))

const steps = linesOf(read('Dockerfile').replaceAll('\\\n', '')).map((line) => {
  const [instruction = '', ...words] = line.split(/ +/)
  return { instruction, words, text: words.join(' ') }
})

const wordsOf = (name: string): string[] => steps.findLast(({ instruction }) => instruction === name)!.words

/** Copies what Docker would send of a clone: the files that Git does not ignore, except those of .dockerignore. */
function makeContext(scope: Scope): string {
  const patterns = linesOf(read('.dockerignore')).map((line) => {
    assert.match(line, /^(\*\*\/)?[\w.*/-]+$/, 'a pattern that this test cannot read')
    const name = line.replace('**/', '').replaceAll('.', '\\.').replaceAll('*', '[^/]*')
    return new RegExp(`${line.startsWith('**/') ? '(^|/)' : '^'}${name}(/|$)`)
  })
  const context = makeTempDir(scope, 'context')
  const list = ['ls-files', '-z', '--cached', '--others', '--exclude-standard']
  for (const path of execFileSync('git', list, { cwd: repositoryRoot, encoding: 'utf8' }).split('\0')) {
    const source = join(repositoryRoot, path)
    if (path !== '' && existsSync(source) && !patterns.some((pattern) => pattern.test(path)))
      cpSync(source, join(context, path))
  }
  return context
}

interface Stage {
  readonly root: string
  readonly variables: string[]
  directory: string
  userId: number
}

function makeStage(scope: Scope): Stage {
  const root = makeTempDir(scope, 'stage')
  chmodSync(root, 0o755)
  mkdirSync(join(root, 'usr', 'local', 'bin'), { recursive: true })
  return { root, variables: [], directory: '/', userId: 0 }
}

/** @returns the last stage */
function build(scope: Scope): Stage {
  const context = makeContext(scope)
  const stages = new Map<string | undefined, Stage>()
  let stage!: Stage
  const inStage = (path: string): string => join(stage.root, resolve(stage.directory, path))
  for (const { instruction, words, text } of steps) {
    switch (instruction) {
      case 'FROM':
        assert.match(text, /^node:\d+-slim( AS \w+)?$/)
        stages.set(words[2], (stage = makeStage(scope)))
        break
      case 'WORKDIR':
        stage.directory = text
        mkdirSync(inStage('.'), { recursive: true })
        break
      case 'ENV':
        stage.variables.push(...words)
        break
      case 'USER':
        assert.equal(text, 'node')
        stage.userId = NODE_USER
        break
      case 'COPY': {
        const from = /^--from=(\w+)/.exec(text)?.[1]
        const target = words.at(-1)!
        for (const path of words.slice(from === undefined ? 0 : 1, -1)) {
          const source = join(from === undefined ? context : stages.get(from)!.root, path)
          const destination = inStage(target.endsWith('/') ? target + basename(path) : target)
          cpSync(source, destination, { recursive: true, verbatimSymlinks: true })
        }
        break
      }
      case 'RUN': {
        const command = text
          .replaceAll(' /', ` ${stage.root}/`)
          .replaceAll(/(?<= -[og] )node/g, `${NODE_USER}`)
        // The variables of `npm test` would lead npm back to the checkout.
        const inherited = Object.entries(process.env).filter(
          ([name]) => !/^npm_(?!config_)|prefix$/.test(name),
        )
        const env = { ...Object.fromEntries(inherited), npm_config_prefer_offline: 'true' }
        execFileSync('env', [...stage.variables, 'sh', '-c', command], {
          cwd: inStage('.'),
          env,
          stdio: 'pipe',
        })
        break
      }
      default:
        assert.match(instruction, /^(VOLUME|EXPOSE|HEALTHCHECK|CMD)$/)
    }
  }
  return stage
}

function commandOf(instruction: string): string[] {
  const text = wordsOf(instruction).join(' ')
  return JSON.parse(text.slice(text.indexOf('['))) as string[]
}

void test('the image builds, runs, and is healthy also with authentication on', options, async (t) => {
  const { root, variables, directory, userId } = build(t)
  const container = await PrivateHost.make(t, {
    hosts: '127.0.0.1 localhost\n::1 localhost\n',
    ipv6: true,
    programs: join(root, 'usr', 'local', 'bin'),
    directory: join(root, directory),
    userId,
  })
  const exec = async (...words: readonly string[]): Promise<string> => {
    const { code, stdout, stderr } = await container.run(...variables, ...words)
    assert.equal(code, 0, `${words.join(' ')}: ${stderr}`)
    return stdout
  }
  const ctl = (...words: readonly string[]) =>
    exec('etcdctl', '--dial-timeout=60s', '--command-timeout=60s', ...words)
  const health = async () => (await container.run(...variables, ...commandOf('HEALTHCHECK'))).code

  assert.equal(await health(), 1)
  const member = container.start(...variables, ...commandOf('CMD'))
  await member.log.waitFor(/ready to serve client requests/, { timeoutMs: WAIT_MS })
  assert.equal(await ctl('put', 'greeting', 'hello'), 'OK\n')
  assert.equal(await health(), 0)
  assert.ok(existsSync(join(root, wordsOf('VOLUME')[0]!, 'default.etcd', 'member')))
  assert.match(
    await exec('node', '-e', `fetch('http://localhost:2379/ui/').then((r) => r.text()).then(console.log)`),
    /<script/,
  )
  await ctl('snapshot', 'save', 'backup.db')
  await exec('etcdutl', 'snapshot', 'status', 'backup.db')

  await ctl('user', 'add', 'root:secret')
  await ctl('user', 'grant-role', 'root', 'root')
  await ctl('auth', 'enable')
  assert.equal(await health(), 0)

  await ctl('--user=root:secret', 'member', 'add', 'absent', '--peer-urls=http://127.0.0.1:22380')
  await eventually('unhealthy without a quorum', WAIT_MS, async () => (await health()) === 1 || undefined)
})

void test('compose.yaml fits the image', () => {
  const compose = read('compose.yaml')
  const all = (pattern: RegExp): string[] => [...compose.matchAll(pattern)].map(([, found = '']) => found)
  const thrice = (text: string | undefined) => [text, text, text]
  assert.deepEqual(all(/^ +(?:build|image): (.*)$/gm), ['.'])
  assert.deepEqual(all(/command: (\S+)/g), thrice(commandOf('CMD')[0]))
  assert.deepEqual(all(/volumes: \['\w+:(.*)'\]/g), thrice(wordsOf('VOLUME')[0]))
  assert.deepEqual(wordsOf('WORKDIR'), wordsOf('VOLUME'))
  const port = /127\.0\.0\.1:(\d+)/.exec(commandOf('HEALTHCHECK').join(' '))?.[1]
  assert.deepEqual(all(/-listen-client-urls http:\/\/0\.0\.0\.0:(\d+)/g), thrice(port))
  assert.deepEqual(all(/ports: \['\d+:(\d+)'\]/g), thrice(port))
})
