import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'node:test'
import { openCloseOnExec } from './close-on-exec.ts'
import { callLibc } from './libc.ts'

const F_SETFD = 2
/** Prints the shell's descriptors of the file `$0`, with built-in commands only. */
const LIST_DESCRIPTORS = 'for fd in /proc/self/fd/*; do if [ "$fd" -ef "$0" ]; then echo "$fd"; fi; done'
const skip = process.platform !== 'linux'

for (const others of [0, 20])
  void test(`a child does not inherit a file that was opened after ${others} others`, { skip }, (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'etcd-ts-exec-'))
    t.after(() => rmSync(folder, { recursive: true }))
    const path = join(folder, 'file')
    const isInherited = (): boolean => execFileSync('/bin/sh', ['-c', LIST_DESCRIPTORS, path]).length > 0
    const descriptors = openCloseOnExec(path, () => {
      const opened = Array.from({ length: others + 1 }, () => openSync(path, 'w'))
      callLibc('fcntl', opened.at(-1)!, F_SETFD, 0)
      assert.ok(isInherited())
      return opened
    })
    t.after(() => descriptors.forEach((descriptor) => closeSync(descriptor)))
    assert.ok(!isInherited())
  })
