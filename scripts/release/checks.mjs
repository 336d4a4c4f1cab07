// Checks the files of a release as their users get them. Each check throws an Error that says what is wrong.
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { run } from './run.mjs'

const CLIENT_URL = 'unix://client:0'
const MEMBER_LIFE_MS_MAX = 120_000

/** No file in `directory` may name the npm mirror or the directory with which it was built. */
export function checkNoLeaks(directory, { registry, buildDirectory }) {
  const { host } = new URL(registry)
  const hosts = host === 'registry.npmjs.org' ? [] : [host]
  for (const name of readdirSync(directory)) {
    const bytes = readFileSync(join(directory, name))
    const content = /\.t?gz$/.test(name) ? gunzipSync(bytes) : bytes
    // The lines of a bundle are wrapped, also inside strings.
    const joined = content.toString('latin1').replaceAll('\\\n', '')
    // V8 records the path of a script in its code cache, which only the archives have.
    const texts = name.endsWith('.tar.gz') ? hosts : [buildDirectory, ...hosts]
    const leaked = texts.find((text) => content.includes(text) || joined.includes(text))
    if (leaked !== undefined)
      throw new Error(`${name} contains ${leaked}, which belongs to this machine: remove it from its source.`)
  }
}

/** Installs each tarball in an empty directory below `work`, starts a member, writes a key, and reads it with each client. */
export async function checkInstallation(work, { version, whole, client }) {
  const cwd = install(whole, join(work, 'whole'))
  const clientProject = install(client, join(work, 'client'))
  // Variables such as ETCD_DATA_DIR and ETCDCTL_ENDPOINTS must not point the check at a real cluster.
  const env = {
    PATH: `${join(cwd, 'node_modules', '.bin')}:${dirname(process.execPath)}:${process.env.PATH}`,
  }
  const expect = (text, command, ...args) => {
    const { stdout } = run(command, args, cwd, env)
    if (!stdout.split('\n').includes(text))
      throw new Error(`${[command, ...args].join(' ')} did not print "${text}", but:\n${stdout}`)
  }
  expect(`Git SHA: etcd-ts ${version}`, 'etcd', '--version')
  await withMember(cwd, env, () => {
    expect('OK', 'etcdctl', `--endpoints=${CLIENT_URL}`, 'put', 'greeting', 'hello')
    expect('hello', 'etcdctl', `--endpoints=${CLIENT_URL}`, 'get', 'greeting')
    expect('hello', 'node', writeReader(cwd, 'etcd-ts'))
    expect('hello', 'node', writeReader(clientProject, '@etcd-ts/client'))
  })
}

/**
 * Unpacks an archive below `work`, and uses each program and addon with nothing else on the PATH.
 *
 * @param {string} work
 * @param {string} archive
 */
export async function checkArchive(work, archive) {
  const cwd = mkdtempSync(join(work, 'archive-'))
  run('tar', ['-xzf', archive, '--strip-components=1'], cwd)
  const env = { PATH: cwd, ETCDCTL_ENDPOINTS: CLIENT_URL }
  await withMember(cwd, env, () => {
    for (const words of ['put greeting hello', 'user add reader:secret', 'defrag', 'snapshot save backup.db'])
      run('etcdctl', words.split(' '), cwd, env)
    run('etcdutl', ['snapshot', 'restore', 'backup.db', '--data-dir=restored'], cwd, env)
  })
}

function install(tarball, project) {
  mkdirSync(project)
  writeFileSync(join(project, 'package.json'), '{ "private": true }')
  const flags = ['--loglevel=warn', '--ignore-scripts=false', '--prefer-offline', '--no-audit']
  const { stderr } = run('npm', ['install', ...flags, tarball], project)
  if (/^npm warn.*scripts/im.test(stderr))
    throw new Error(
      `npm warns about install scripts. Remove them, or bundle the package that has them:\n${stderr}`,
    )
  return project
}

function writeReader(project, name) {
  const path = join(project, 'get.mjs')
  const source = `
    import { Etcd } from '${name}'
    const etcd = new Etcd('${CLIENT_URL}')
    console.log((await etcd.get('greeting')).value)
    await etcd.close()`
  writeFileSync(path, source)
  return path
}

/** The member listens on Unix sockets in `cwd`, so it needs no free port. */
async function withMember(cwd, env, use) {
  const flags = [
    `--listen-client-urls=${CLIENT_URL}`,
    `--advertise-client-urls=${CLIENT_URL}`,
    '--listen-peer-urls=unix://peer:0',
  ]
  const member = spawn('etcd', flags, { cwd, env, timeout: MEMBER_LIFE_MS_MAX, killSignal: 'SIGKILL' })
  const closed = once(member, 'close')
  let log = ''
  const ready = new Promise((resolve) =>
    member.stderr.on('data', (chunk) => {
      log += chunk
      if (log.includes('ready to serve client requests')) resolve(true)
    }),
  )
  try {
    if ((await Promise.race([ready, closed])) !== true)
      throw new Error(`The installed etcd did not become ready:\n${log}`)
    use()
  } finally {
    member.kill()
    await closed
  }
}

/** @returns false if helm is not installed */
export function checkChart(chart) {
  if (spawnSync('helm', ['version']).error?.code === 'ENOENT') return false
  const values = '--set=auth.secretName=root'
  run('helm', ['lint', '--strict', chart, values])
  run('helm', ['template', chart, values])
  return true
}
