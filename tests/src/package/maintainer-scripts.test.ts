// The scripts of the Debian package, with their paths in a temporary directory and the system's commands replaced.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { findProgram, makeTempDir, repositoryRoot, skipWithout } from '@etcd-ts/testkit'

const COMMANDS = {
  getent: 'true',
  install: 'true',
  'deb-systemd-helper': 'true',
  'dpkg-query': '[ "$1" = --search ]',
  dpkg: 'echo "??5??????   ./lib/systemd/system/etcd.service"',
  systemctl: '[ "$1" != --no-block ] || printf %s "$2"',
}

void test('the Debian package, with an enabled unit', async (t) => {
  const cwd = makeTempDir(t)
  for (const top of ['run', 'lib']) mkdirSync(join(cwd, top, 'systemd/system'), { recursive: true })
  for (const [name, body] of Object.entries(COMMANDS))
    writeFileSync(join(cwd, name), `#!/bin/sh\n${body}\n`, { mode: 0o755 })
  const run = (name: string, ...args: string[]): string => {
    const source = readFileSync(join(repositoryRoot, 'packaging', `${name}.sh`), 'utf8')
    const script = source.replaceAll(/(?<=[ =])\/(?!dev\/)/g, './')
    const env = { PATH: `${cwd}:/usr/bin:/bin` }
    return execFileSync('sh', ['-s', ...args], { input: script, cwd, env, encoding: 'utf8', stdio: 'pipe' })
  }

  await t.test('starts no member at first, because apt may have deleted its flags', () => {
    run('preinstall', 'install')
    assert.equal(run('postinstall', 'configure'), '')
  })

  await t.test('starts a stopped member after a removal, but not after an upgrade', () => {
    run('preinstall', 'install', '0.1.0')
    assert.equal(run('postinstall', 'configure', '0.1.0'), 'start')
    run('preinstall', 'upgrade', '0.1.0')
    assert.equal(run('postinstall', 'configure', '0.1.0'), 'try-restart')
  })

  await t.test('takes the settings of an earlier installation away from other users', () => {
    const settings = join(cwd, 'etc/default/etcd')
    mkdirSync(join(cwd, 'etc/default'), { recursive: true })
    writeFileSync(settings, 'ETCD_JOIN_PASSWORD=secret\n', { mode: 0o644 })
    run('postinstall', 'configure', '0.1.0')
    assert.equal(statSync(settings).mode & 0o777, 0o640)
  })

  await t.test('does not overwrite an edited unit of etcd-server', () => {
    writeFileSync(join(cwd, 'lib/systemd/system/etcd.service'), '')
    assert.throws(() => run('preinstall', 'install'), /etcd-ts would overwrite/)
  })

  const systemctl = findProgram('systemctl')
  await t.test(
    'does not take an alias for an enabled unit',
    { skip: skipWithout(systemctl, 'systemctl') },
    () => {
      const inRoot = `[ "$1" != is-enabled ] || exec ${systemctl} --root="$PWD" "$@"`
      writeFileSync(join(cwd, 'systemctl'), `#!/bin/sh\n${inRoot}\n${COMMANDS.systemctl}\n`)
      const unit = '/lib/systemd/system/etcd.service'
      copyFileSync(join(repositoryRoot, 'packaging/etcd.service'), join(cwd, unit))
      mkdirSync(join(cwd, 'etc/systemd/system/multi-user.target.wants'), { recursive: true })
      for (const [link, action] of [
        ['etcd2.service', 'try-restart'],
        ['multi-user.target.wants/etcd.service', 'start'],
      ] as const) {
        symlinkSync(unit, join(cwd, 'etc/systemd/system', link))
        writeFileSync(join(cwd, 'run/etcd-ts.reinstalled'), '')
        assert.equal(run('postinstall', 'configure', '0.1.0'), action)
      }
    },
  )
})
